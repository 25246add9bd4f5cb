import os from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { describe, expect, it } from "vitest";
import { findOrigin } from "../../../../bench/addons/explain/code-origin.ts";
import { cutProfile, type ThreadProfile } from "../../../../bench/addons/explain/cpu-profile.ts";
import { collectBoxes } from "../../../../bench/addons/explain/gate/profile-boxes.ts";
import { summarizeProfiles } from "../../../../bench/addons/explain/profile-summary.ts";
import { redactDocument } from "../../../../bench/system/redaction.ts";

const folders = { workingDir: "/app", packageDir: "/app/node_modules/ringbench" };
const OWN = "file:///app/node_modules/ringbench/dist";
const GET = "get file:///app/engine.ts";

/** Parses `NAME URL`. */
function createFrame(text: string) {
  const [functionName = "", url = ""] = text.split(/ (?=\w+:)/);
  return { functionName, url, scriptId: url === "" ? "0" : "1", lineNumber: 4, columnNumber: 0 };
}

/** Each entry is a stack from the outside in, and its number of samples of 0.5 ms. */
function createThread(cpuMs: number, stacks: [string[], number][], name = "main"): ThreadProfile {
  const root = { id: 1, callFrame: createFrame("(root)"), children: [] as number[] };
  const nodes = [root];
  const samples = stacks.flatMap(([frames, count]) => {
    let parent = root;
    for (const frame of frames) {
      parent.children.push(nodes.length + 1);
      parent = { id: nodes.length + 1, callFrame: createFrame(frame), children: [] };
      nodes.push(parent);
    }
    return Array<number>(count).fill(parent.id);
  });
  const timeDeltas = samples.map(() => 500);
  const profile = { nodes, samples, timeDeltas, startTime: 0, endTime: 500 * samples.length };
  return { name, cpuNs: cpuMs * 1e6, profile, waitShares: {} };
}

/** With a million operations, a millisecond in total is a nanosecond per operation. */
function summarize(cpuMs: number, threads: ThreadProfile[], hasNativeClients = false) {
  const options = { operations: 1e6, hasInlining: true, hasNativeClients, folders };
  return summarizeProfiles([{ name: "", cpuNs: cpuMs * 1e6, threads, notes: [] }], options);
}

describe("summarizeProfiles", () => {
  it("counts the blocked part of a sync as waiting, and idle workers not at all", () => {
    const main = createThread(110, [
      [[GET], 200],
      [[GET, "fdatasync"], 400],
    ]);
    const worker = createThread(0, [[["(idle)"], 600]], "worker 1");
    const { profile, notes } = summarize(150, [main, worker]);
    expect(profile?.layerNs).toMatchObject({ engine: 100, native: 50, waiting: 190 });
    expect(profile?.functions.map(({ name, selfNs }) => [name, selfNs])).toEqual([
      ["(waiting in fdatasync)", 190],
      ["get", 100],
      ["(native threads)", 40],
      ["fdatasync", 10],
    ]);
    expect(notes).toEqual([expect.stringContaining("Native code takes 33 %")]);
  });

  it("charges native threads and lent time to the engine, and the rest to the harness", () => {
    const lend = `lend ${OWN}/bench/measure/native/client-pool.js`;
    const main = createThread(250, [
      [[`stats ${OWN}/engines/drivers/driver-engine.js`, "call"], 100],
      [["(garbage collector)"], 100],
      [["(program)"], 100],
      [[lend, "threadCpuUsage node:process", "threadCpuUsage"], 100],
      [[lend, "call"], 100],
      [["(idle)"], 400],
    ]);
    const { profile, notes } = summarize(1000, [main], true);
    const unmeasured = { cluster: 0, gc: 0, native: 0, waiting: 0 };
    expect(profile?.layerNs).toEqual({ harness: 200, engine: 800, ...unmeasured });
    expect(profile?.hasNativeClients).toBe(true);
    expect(notes).toEqual([expect.stringContaining("that of all native threads")]);
  });

  it("does not trust the name of an addon's function", () => {
    const main = createThread(150, [
      [[GET, "listAttrsSync"], 200],
      [[GET, "readSync node:fs", "read"], 100],
    ]);
    const { profile, files } = summarize(150, [main]);
    const natives = profile?.functions.filter(({ layer }) => layer === "native");
    expect(natives?.map(({ name }) => name)).toEqual(["(native call)", "read"]);
    expect(files[0]?.text).not.toContain("listAttrsSync");
  });

  it("counts the samples in Atomics.wait as waiting", () => {
    const main = { ...createThread(50, [[[GET], 400]]), waitShares: { 2: 0.75 } };
    const wait = { name: "(waiting in Atomics.wait)", layer: "waiting", selfNs: 150 };
    expect(summarize(50, [main]).profile?.functions[0]).toEqual(wait);
  });

  it("gives Node's code and the clock the layer of their caller", () => {
    const main = createThread(150, [
      [[`run ${OWN}/bench/loop.js`, `now ${OWN}/engines/storage/machine.js`, "now"], 200],
      [[GET, "from node:buffer"], 100],
    ]);
    expect(summarize(150, [main]).profile?.layerNs).toMatchObject({ harness: 100, engine: 50 });
  });

  it("folds small frames without losing time", () => {
    const stack = Array.from({ length: 2000 }, (_, index) => `f${index} file:///app/a.ts`);
    const { profile } = summarize(100, [createThread(100, [[stack, 200]])]);
    expect(profile?.threads[0]?.frames).toHaveLength(1500);
    expect(profile?.threads[0]?.frames.at(-1)?.selfNs).toBe(100);
    expect(profile?.functions[0]).toMatchObject({ name: "f1999", selfNs: 100 });
  });

  it("reports a run that is too short", () => {
    const notes = [expect.stringContaining("too short")];
    expect(summarize(40, [createThread(40, [[[GET], 99]])])).toEqual({
      notes,
      files: [],
      operationsNeeded: 41e6,
    });
  });

  it("keeps a profile with few samples, but says how many operations would be enough", () => {
    const short = summarize(200, [createThread(200, [[[GET], 400]])]);
    expect(short).toMatchObject({ profile: {}, operationsNeeded: 10e6 });
    expect(short.notes).toEqual([expect.stringMatching(/too short.+10,000,000 operations/)]);
    const enough = summarize(250, [createThread(250, [[[GET], 500]])]);
    expect([enough.notes, enough.operationsNeeded]).toEqual([[], undefined]);
  });
});

it.each([
  ["file:///app/src/a.ts", "src/a.ts", "engine"],
  [`${OWN}/cluster/node.js`, "ringbench/dist/cluster/node.js", "cluster"],
  ["file:///other/node_modules/@grpc/grpc-js/a.js", "@grpc/grpc-js/a.js", "cluster"],
  ["file:///app/bench/a.ts", "bench/a.ts", "engine"],
])("findOrigin names %s", (url, file, layer) => {
  expect(findOrigin(createFrame(`f ${url}`), folders)).toEqual({ name: "f", file, line: 5, layer });
});

it("cutProfile keeps only the measured part, without patterns and inline sources", () => {
  const { profile } = createThread(0, [
    [["warmUp"], 2],
    [["f data:text/javascript,secret", "RegExp: secret"], 4],
  ]);
  const cut = cutProfile(profile, 1200, 2300);
  expect(cut.timeDeltas).toEqual([300, 500, 300]);
  expect(JSON.stringify(cut)).not.toMatch(/secret|warmUp/);
});

it("the time of a sync belongs to its caller, not to the probe that wraps it", () => {
  const probe = `timeSync ${OWN}/bench/addons/explain/pause-probes.js`;
  const thread = createThread(100, [[[GET, probe, "fdatasyncSync node:fs"], 200]]);
  const boxes = [...collectBoxes(summarize(100, [thread]).profile!).values()];
  expect(boxes.map(({ name }) => name)).toEqual(["get"]);
});

it("the shared name of a file outside the working directory hides the home folder", () => {
  const frame = createFrame(`get ${pathToFileURL(path.join(os.homedir(), "lib/engine.js"))}`);
  const { file } = findOrigin(frame, { ...folders, workingDir: "/app" });
  expect(redactDocument({ file })).toEqual({ file: ".../engine.js" });
});

it("the native calls of the explainer are not charged to the store", () => {
  const probe = `read ${OWN}/bench/addons/explain/pause-probes.js`;
  const thread = createThread(100, [
    [[probe, "readSync node:fs", "read"], 100],
    [[GET, "readSync node:fs", "read"], 100],
  ]);
  const { layerNs } = summarize(100, [thread]).profile!;
  expect([layerNs.harness, layerNs.native].map(Math.round)).toEqual([50, 50]);
});
