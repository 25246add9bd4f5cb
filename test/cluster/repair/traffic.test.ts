// Repair sends each missing version once, and a new replica is copied in key order.

import { describe, expect, test } from "vitest";
import type { AntiEntropyEvent } from "../../../cluster/repair/events.ts";
import { decodeRepairMessage } from "../../../cluster/repair/repair-messages.ts";
import { bytes, type EntropyNode, type NetworkOptions, SmallNetwork } from "./small-network.ts";

const VALUE = "v".repeat(1000);

async function openNodes(options: NetworkOptions) {
  const network = new SmallNetwork(options);
  const a = await network.open("a");
  const b = await network.open("b");
  const c = await network.open("c");
  for (const node of [a, b, c]) await network.waitUntilReady(node);
  const kinds = new Set<string>();
  const send = network.send.bind(network);
  network.send = (from, to, payload) => {
    kinds.add(decodeRepairMessage(payload).kind);
    send(from, to, payload);
  };
  return { network, a, b, c, kinds };
}

/** Writes keys on the first node, and copies them to the others. */
async function write(count: number, value: string, first: EntropyNode, ...others: EntropyNode[]) {
  for (let i = 0; i < count; i++) {
    await first.put(`k${i}`, value);
    const versions = (await first.read(bytes(`k${i}`)))!;
    for (const other of others) await other.merge(bytes(`k${i}`), versions);
  }
  await first.network.runUntil(first.network.sleep(100));
}

function sum(events: readonly AntiEntropyEvent[], field: "dataBytes" | "keysFetched"): number {
  return events.reduce((total, event) => total + event[field], 0);
}

describe("a stale replica that all its peers compare at once", () => {
  async function repair(options: NetworkOptions) {
    const { network, a, b, c, kinds } = await openNodes({ tokens: [0], ...options });
    await write(300, VALUE, a, b, c);
    await write(100, VALUE, a, b);
    const before = a.merges + b.merges + c.merges;
    const pairs = [[a, "c"] as const, [b, "c"] as const, [c, "a"] as const, [c, "b"] as const];
    const comparisons = pairs.map(([node, peer]) =>
      node.entropy.compare("exchange", peer, network.partitions[0]!),
    );
    await network.runUntil(Promise.all(comparisons));
    expect(await c.readContents()).toEqual(await a.readContents());
    return { events: network.events, merges: a.merges + b.merges + c.merges - before, kinds };
  }

  test.each(["dvv", "vector-clock", "lww"] as const)(
    "gets each version once: %s",
    async (policy) => {
      for (let seed = 1; seed <= 4; seed++) {
        const { events, merges } = await repair({ seed, policy });
        const ends = events.map(({ end }) => end).sort();
        expect(ends, `seed ${seed}`).toEqual(["equal", "equal", "equal", "repaired"]);
        expect(merges, `seed ${seed}`).toBe(100);
        expect(sum(events, "dataBytes"), `seed ${seed}`).toBeLessThan(1.15 * 100 * VALUE.length);
      }
    },
  );
});

test("the claim of a node that has died expires", async () => {
  const { network, a, b, c } = await openNodes({ seed: 1, tokens: [0] });
  await write(10, VALUE, a, b);
  network.watch(a.entropy.compare("exchange", "c", network.partitions[0]!));
  await network.runUntil(network.sleep(1000));
  a.entropy.stop();
  const report = await network.runUntil(b.entropy.compare("exchange", "c", network.partitions[0]!));
  expect(report).toMatchObject({ end: "repaired", keysPushed: 10 });
  expect(report.durationMs, "it waited for the claim").toBeGreaterThan(4000);
  expect(await c.readContents()).toEqual(await b.readContents());
});

describe.each(["lsm", "hashlog"])("a copy in bulk from %s", (engine) => {
  async function prepare() {
    const nodes = await openNodes({ seed: 1, engine });
    const { network, a, b, c } = nodes;
    await write(2400, "v", a, b);
    const wanted = network.partitions.slice(0, 3);
    const wantedKeys = wanted.reduce((keys, it) => keys + a.index.treeOf(it)!.keys, 0);
    const copy = async (onProgress: (fraction: number) => void, isCancelled = () => false) => {
      const beforeCopy = c.entropy.prepareBulkCopy(wanted, {
        listSources: () => ["a", "b"],
        isCancelled,
        onProgress: ({ fraction }) => onProgress(fraction),
      });
      await network.runUntil(beforeCopy(wantedKeys));
    };
    return { ...nodes, wanted, wantedKeys, copy };
  }

  test("leaves nothing to pull, and sends no key of another partition", async () => {
    const { network, c, wanted, wantedKeys, copy } = await prepare();
    const fractions: number[] = [];
    await copy((fraction) => fractions.push(fraction));
    expect([c.merges, sum(network.events, "keysFetched")]).toEqual([wantedKeys, wantedKeys]);
    expect(fractions.at(-1)).toBe(1);
    for (const partition of wanted) {
      const report = await network.runUntil(c.entropy.compare("pull", "b", partition));
      expect(report.end).toBe("equal");
    }
  });

  test("continues where it was interrupted, or where its source died", async () => {
    const { network, c, wantedKeys, copy } = await prepare();
    await copy(
      () => {},
      () => c.merges > wantedKeys / 3,
    );
    expect(c.merges).toBeLessThan(wantedKeys / 2);
    await copy((fraction) => fraction > 0.6 && network.nodes.delete("a"));
    expect(new Set(network.events.map(({ peer }) => peer))).toEqual(new Set(["a", "b"]));
    expect([c.merges, c.index.keys]).toEqual([wantedKeys, wantedKeys]);
  });
});
