import { describe, expect, test } from "vitest";
import { ByteBudget } from "../../../cluster/repair/pacing.ts";
import { type Finding, Scrub } from "../../../cluster/repair/scrub.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { bytes, type EntropyNode, SmallNetwork } from "./small-network.ts";

const toText = (key: Uint8Array | undefined): string | undefined =>
  key && Buffer.from(key).toString();

/**
 * Returns a scrub that starts after the key `after`, and a list that receives its findings. The
 * finding "other-hash" means that a record does not match its hash in the index. In the report of a
 * round, `isWhole` means that the round covered every record.
 */
function createScrub(
  node: EntropyNode,
  { bytesPerSecond = 1e9, after }: { bytesPerSecond?: number; after?: Uint8Array } = {},
): { scrub: Scrub; findings: string[] } {
  const findings: string[] = [];
  const { runtime, data, index, versions } = node;
  const onFinding = (finding: Finding): void => {
    const where =
      finding.kind === "damaged"
        ? `${toText(finding.after)} ${toText(finding.to)}`
        : toText(finding.key);
    findings.push(`${finding.kind} ${where}`);
  };
  const scrub = new Scrub(
    {
      runtime,
      data,
      index,
      onFinding,
      budget: new ByteBudget(runtime, { bytesPerSecond }),
      check: (record) => void versions.read(record),
    },
    after,
  );
  return { scrub, findings };
}

async function openFilledNode(options: { engine?: string; seed: number }, keys = 800) {
  const network = new SmallNetwork(options);
  const node = await network.open("a");
  for (let i = 0; i < keys; i++) await node.put(`k${String(i).padStart(4, "0")}`, `v${i}`);
  await network.waitUntilReady(node);
  return { network, node };
}

describe.each(["memory", "lsm", "hashlog"])("a scrub on the %s engine", (engine) => {
  test("finds nothing in an intact store, even during concurrent writes", async () => {
    const { network, node } = await openFilledNode({ engine, seed: 1 });
    const { scrub, findings } = createScrub(node, { bytesPerSecond: 20_000 });
    const round = scrub.round();
    let isScrubDone = false;
    const writes = (async () => {
      const random = new Random(1);
      while (!isScrubDone) {
        const key = `k${String(random.nextBelow(1000)).padStart(4, "0")}`;
        await (random.nextBelow(4) === 0 ? node.remove(key) : node.put(key, "w"));
        await network.sleep(1);
      }
    })();
    const report = await network.runUntil(round);
    isScrubDone = true;
    await network.runUntil(writes);
    expect(findings).toEqual([]);
    expect(report.isWhole).toBe(true);
    expect(report.records).toBeGreaterThan(400);
    expect(network.nowMs).toBeGreaterThan(200);
  });

  test("finds malformed, changed and missing records", async () => {
    const { network, node } = await openFilledNode({ engine, seed: 2 });
    // Write directly to the engine, bypassing the index, as corruption would.
    await node.data.put(bytes("k0005"), Buffer.from([0, 9, 9, 9]));
    await node.data.put(bytes("k0400"), (await node.data.get(bytes("k0007")))!);
    await node.data.delete(bytes("k0600"));
    await node.data.put(bytes("stray"), (await node.data.get(bytes("k0001")))!);
    const { scrub, findings } = createScrub(node);
    const report = await network.runUntil(scrub.round());
    expect(findings.sort()).toEqual([
      ...["lost k0600", "malformed k0005", "other-hash k0400", "other-hash stray"],
    ]);
    expect(report).toMatchObject({ findings: 4, isWhole: true, records: 800 });
    // Mark the keys as dirty, so that the index reads them again.
    for (const key of ["k0400", "k0600", "stray"]) node.index.doubt(bytes(key));
    await network.waitUntilReady(node);
    findings.length = 0;
    await network.runUntil(scrub.round());
    expect(findings).toEqual(["malformed k0005"]);
  });
});

describe("a scrub", () => {
  test("does not mistake a concurrent write for corruption", async () => {
    const { network, node } = await openFilledNode({ seed: 5 }, 100);
    const older = (await node.data.get(bytes("k0001")))!;
    const { runtime, data, index } = node;
    const findings: Finding[] = [];
    let checked = 0;
    const scrub = new Scrub({
      runtime,
      data,
      index,
      budget: new ByteBudget(runtime, { bytesPerSecond: 1e9 }),
      check: (record) => {
        // Overwrite the record while the scrub is checking it.
        const key = bytes(`k${String(checked++).padStart(4, "0")}`);
        index.storing(key, record.slice(), older);
        index.stored(data.put(key, older));
      },
      onFinding: (finding) => findings.push(finding),
    });
    await network.runUntil(scrub.round());
    expect(checked).toBe(100);
    expect(findings).toEqual([]);
  });

  test("reports each key whose value is corrupt on disk, and continues past it", async () => {
    const disk = new MemoryDisk();
    const network = new SmallNetwork({ seed: 3, engine: "hashlog", durability: "group" });
    let node = await network.open("a", disk);
    for (let i = 0; i < 500; i++) await node.put(`k${String(i).padStart(4, "0")}`, "v".repeat(400));
    await network.runUntil(node.stop());
    node = await network.open("a", disk);
    await network.waitUntilReady(node);
    const corrupted = disk.rot(new Random(3), 12, "/data/");
    expect(corrupted.length).toBe(12);
    const { scrub, findings } = createScrub(node);
    const report = await network.runUntil(scrub.round());
    expect(report.records).toBe(500);
    expect(report.isWhole).toBe(true);
    expect(findings.length).toBeGreaterThan(5);
    for (const finding of findings) {
      const [kind, after, to] = finding.split(" ");
      expect([kind, after]).toEqual(["damaged", to]);
      await expect((async () => node.data.get(bytes(to!)))()).rejects.toMatchObject({
        code: "ENGINE_CORRUPTION",
      });
    }
  });

  test("stays within its byte budget, and resumes from its last position", async () => {
    const { network, node } = await openFilledNode({ seed: 4 });
    const { scrub } = createScrub(node, { bytesPerSecond: 3000 });
    const startMs = network.nowMs;
    const round = scrub.round();
    await network.runUntil(network.sleep(2000));
    scrub.stop();
    const part = await network.runUntil(round);
    expect(part.isWhole).toBe(false);
    expect(part.records).toBeLessThan(800);
    expect(part.bytes).toBeLessThan(3000 * ((network.nowMs - startMs) / 1000 + 1) + 15_000);
    const { scrub: next } = createScrub(node, { after: scrub.position! });
    const rest = await network.runUntil(next.round());
    expect(part.records + rest.records).toBe(800);
    expect(next.position).toBeUndefined();
    expect((await network.runUntil(next.round())).records).toBe(800);
  });
});
