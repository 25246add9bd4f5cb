import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import v8 from "node:v8";
import { gzipSync } from "node:zlib";
import { afterAll, afterEach, describe, expect, test, vi } from "vitest";
import { parseHistory } from "../../../../cluster/checking/parse-history.ts";
import { parseNodeConfig } from "../../../../cluster/server/node-config.ts";
import { fakeCli } from "../run-cli.ts";

const MIB = 2 ** 20;
const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-oversized-"));
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));
afterEach(() => vi.restoreAllMocks());

const createFolder = () => fs.mkdtempSync(path.join(root, "case-"));

function write(name: string, content: string | Buffer): string {
  const file = path.join(createFolder(), name);
  fs.writeFileSync(file, content);
  return file;
}

/** In the command, FILE stands for the file, and each DIR for a new folder. */
function run(command: string, file = "") {
  const expand = (word: string) => (word === "DIR" ? createFolder() : word.replace("FILE", file));
  return fakeCli(...command.split(" ").map(expand));
}

async function expectRefusal(command: string, file: string, text: string | RegExp) {
  const { exit, err } = await run(command, file);
  expect(err.slice(0, 2000)).toMatch(text);
  expect(exit).toBe(64);
}

const listNumbers = (count: number) => Array.from({ length: count }, (_, i) => 100 + i).join(",");

describe("files", () => {
  test.each([
    "report FILE --out DIR",
    "run FILE",
    "gate compare FILE FILE",
    "gate history --series FILE",
    "hlog FILE",
    "node --config FILE",
    "ycsb load -P FILE --engine lsm --dir DIR",
    "quorum --costs FILE",
    "quorum --latency FILE",
  ])("%s names the limit of a huge file", async (command) => {
    const file = write("huge.json", "");
    fs.truncateSync(file, 3 * 1024 * MIB);
    await expectRefusal(command, file, "limit of 512 MiB");
  });

  test("an intact archive that expands beyond the limit is not called damaged", async () => {
    const member = gzipSync(Buffer.alloc(MIB, " "));
    const file = write("result.json.gz", Buffer.concat(Array(513).fill(member)));
    await expectRefusal("report FILE --out DIR", file, "expands to more than the limit of 512 MiB");
  });

  test("a file is refused if its values would fill the heap, but not for its length", async () => {
    const heap = { ...v8.getHeapStatistics(), total_available_size: 2 * MIB };
    vi.spyOn(v8, "getHeapStatistics").mockReturnValue(heap);
    const dense = write("dense.json", `[${"[],".repeat(20_000)}[]]`);
    await expectRefusal("gate history --series FILE", dense, "too many lines or values");
    const long = write("long.json", `[1, 2, 3${" ".repeat(MIB)}]`);
    expect((await run("gate history --series FILE", long)).err).not.toContain("too many");
  });

  const nested = "[".repeat(50_000) + "]".repeat(50_000);

  test.each([
    "report FILE --out DIR",
    "run FILE",
    "gate compare FILE FILE",
    "gate history --series FILE",
    "quorum --costs FILE",
  ])("%s names the limit of deeply nested JSON", async (command) => {
    const file = write("result.json", `{"schemaVersion": 1, "config": ${nested}}`);
    const { err } = await run(command, file);
    expect(err).toContain("nested more than 1000 levels");
  });

  const merges = Array.from(
    { length: 40 },
    (_, i) => `a${i + 1}: &a${i + 1} {<<: [*a${i}, *a${i}]}`,
  );
  const keys = Array.from({ length: 10_002 }, (_, i) => `k${i}: 1`);

  test.each([
    ["limit of 1 MiB", `# ${"x".repeat(MIB)}`],
    ["nested more than 100 levels", `title: ${nested}`],
    ["more than 10000 keys", keys.join("\n")],
    ["aliases expand to more than", ["a0: &a0 {x: 1}", ...merges].join("\n")],
    ["inside its own value", "workload: &a [*a]"],
  ])("experiments and node files are refused with %j", async (message, text) => {
    await expectRefusal("run FILE --dry-run", write("study.yaml", text), message);
    expect(() => parseNodeConfig(text)).toThrow(message);
  });

  test("a long string in a history does not overflow the stack", () => {
    const text = `[{"process": 0, "type": "invoke", "f": "write", "value": "${"a".repeat(2e7)}"}]`;
    expect(parseHistory(text, "jsonl").events).toHaveLength(1);
  });

  test("properties and claims have a limit on their length", async () => {
    const properties = write("a.properties", "a=1\n".repeat(MIB / 2));
    await expectRefusal("ycsb load -P FILE --engine lsm --dir DIR", properties, "limit of 1 MiB");
    const study = write(
      "study.yaml",
      `workload: workloada\nclaims: ["p99${" ".repeat(50_000)}<<"]`,
    );
    await expectRefusal("run FILE --dry-run", study, "longer than 1000 characters");
  });
});

describe("runs", () => {
  const part = `{workload: {name: workloadc, records: [${listNumbers(6)}]}}`;

  test.each([
    ["one part", `repeat: 10000\nworkload: {name: workloadc, records: [${listNumbers(11)}]}`],
    ["all parts together", `repeat: 10000\nparts: {a: ${part}, b: ${part}}`],
  ])("the repeats of %s count against the limit", async (_, text) => {
    await expectRefusal("run FILE --dry-run", write("study.yaml", text), "limit of 100000 runs");
  });

  const many = listNumbers(400);

  test.each([
    [`engines --workload workloadc --records ${listNumbers(200)} --repeat 1000`, "100000 runs"],
    [`engines --workload workloadc --records ${many} --value ${many}`, "100000 combinations"],
    [`choose --clients ${many} --value ${many}`, "at most 1000 are allowed"],
    [`ycsb run --preset workloadc --threads ${many} --target ${many}`, "at most 1000 are allowed"],
  ])("the lists of command %# are refused", async (command, message) => {
    const more = command.startsWith("ycsb") ? "--engine lsm --dir DIR" : "--dry-run";
    await expectRefusal(`${command} ${more}`, "", message);
  });
});

test("more clients than fit into the heap are refused", async () => {
  const heap = { ...v8.getHeapStatistics(), heap_size_limit: 100 * MIB };
  vi.spyOn(v8, "getHeapStatistics").mockReturnValue(heap);
  const command = "engines --engines lsm --workload workloada --operations 1e6 --clients 30000";
  await expectRefusal(command, "", "clients do not fit into Node's heap limit");
});

describe("records", () => {
  function setFreeSpace(freeMiB: number): void {
    const stats = { ...fs.statfsSync(root), type: 0xef53, bsize: MIB, frsize: MIB };
    vi.spyOn(fs, "statfsSync").mockReturnValue({ ...stats, bavail: freeMiB } as never);
  }

  const NO_SPACE = /need at least .*, but the disk of .* has .* free/;
  const READS = "engines --workload workloadc --value 1000 --records 600000";
  const CLUSTER = "quorum --workload workloadc --engine hashlog --value 1000 --records 600000";

  test.each([
    "engines --engines lsm --records 1e12 --out DIR",
    "ycsb load --preset workloada -p recordcount=1000000000 --engine lsm --dir DIR",
    `${READS} --engines hashlog,memory --keep DIR`,
    `${CLUSTER} --target processes --out DIR`,
  ])("%s is refused", async (command) => {
    setFreeSpace(1000);
    await expectRefusal(command, "", NO_SPACE);
  });

  test("the sizes in a trace count", async () => {
    setFreeSpace(1000);
    const rows = Array.from({ length: 2000 }, (_, i) => `read,k${i},${MIB}\n`);
    const trace = write("trace.csv", `operation,key,size\n${rows.join("")}`);
    await expectRefusal("engines --engines hashlog --trace FILE --out DIR", trace, NO_SPACE);
  });

  test("the records that a workload file loads count", async () => {
    setFreeSpace(1000);
    const load = "load: (store, i, { value }) => store.put(`k` + i, value(50_000))";
    const file = write(
      "large.ts",
      `export const workload = { ${load}, steps: { a: { run() {} } } };`,
    );
    const command = "engines --engines hashlog,lsm --workload FILE --records";
    await expectRefusal(`${command} 100000 --out DIR`, file, NO_SPACE);
    expect((await run(`${command} 15000 --dry-run`, file)).err).not.toMatch(NO_SPACE);
  });

  test("a refused experiment leaves its folder free for a smaller one", async () => {
    setFreeSpace(1000);
    const out = createFolder();
    const writeStudy = (records: number) => {
      return write("study.yaml", `workload: {name: workloadc, records: ${records}}`);
    };
    await expectRefusal(`run FILE --out ${out}`, writeStudy(1e9), NO_SPACE);
    expect((await run(`run FILE --out ${out}`, writeStudy(100_000))).exit).toBe(0);
    setFreeSpace(1);
    // The finished experiment needs no space to be reported again.
    expect((await run(`run FILE --out ${out}`, writeStudy(100_000))).exit).toBe(0);
  });

  test("a simulation is limited by the memory", async () => {
    await expectRefusal("quorum --records 1e12 --out DIR", "", "keeps them in memory");
  });

  test.each([
    [`${READS} --engines hashlog,memory`, 1000, false],
    [`${READS} --engines hashlog --compression-ratio 0.1`, 200, true],
    [`${READS} --engines lsm --compression-ratio 0.1`, 200, false],
    [`${READS} --engines lsm --compression-ratio 1`, 200, true],
    [`${READS} --engines null`, 1, false],
    ["quorum --target sim --records 60000", 1, false],
    ["engines --engines lsm --benchmarks fillseq --records 1e12 --time 1s", 1000, false],
  ])("a dry run of %s with %i MiB free warns: %s", async (command, freeMiB, isRefused) => {
    setFreeSpace(freeMiB);
    const { exit, err } = await run(`${command} --dry-run`);
    expect([exit, NO_SPACE.test(err)], err).toEqual([0, isRefused]);
  });
});
