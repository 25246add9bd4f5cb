import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ProgressDisplay } from "../../../../../bench/cli/terminal/progress-display.ts";
import {
  formatWatchLine,
  formatWatchLines,
} from "../../../../../bench/cli/terminal/watch-lines.ts";
import type { LiveState } from "../../../../../bench/measure/record/watch.ts";
import { emitPhases } from "../../../../../bench/run/phase-events.ts";
import { type Result, resultSchema } from "../../../../../reports/model/result.ts";
import { hasProc } from "../../../../skips/skips.ts";
import { VirtualTime } from "../../../virtual-time.ts";
import { cli } from "../../run-cli.ts";
import { Terminal } from "../../terminal.ts";

const MIB = 1024 * 1024;

function createState(overrides: Partial<LiveState> = {}): LiveState {
  return {
    progress: { finished: 250, total: 1000, elapsedNs: 2e9, opsPerSec: 150 },
    meanOpsPerSec: 125,
    p99Ns: 42_000,
    stats: {
      memoryBytes: { index: 3 * MIB, cache: MIB, tail: 0 },
      diskBytes: 9 * MIB,
      files: 3,
      deadBytes: MIB,
      compactionDebtBytes: 2 * MIB,
      writeAmplification: 1.5,
      readAmplification: 2,
      spaceAmplification: 1.1,
      cacheHits: 190,
      cacheMisses: 110,
      filterChecks: 1000,
      filterFalsePositives: 9,
      stalls: 2,
      stallNs: 3e6,
      levels: [
        { files: 4, bytes: MIB },
        { files: 0, bytes: 0 },
        { files: 9, bytes: 8 * MIB },
      ],
    },
    statsAgeMs: 400,
    previousStats: { cacheHits: 100, cacheMisses: 100 },
    // `work` lists the background jobs in progress, and `ended` counts the finished jobs by kind.
    work: [{ kind: "compaction", detail: "4 files\u001b[2J", ms: 1200 }],
    ended: new Map([
      ["flush", 12],
      ["compaction", 3],
    ]),
    ...overrides,
  };
}

/**
 * Replaces narrow no-break spaces with plain ones, so that the expected lines are easier to read.
 */
function normaliseSpaces(lines: readonly string[]): string[] {
  return lines.map((line) => line.replaceAll("\u202f", " "));
}

describe("formatting of the live metrics", () => {
  test("formatWatchLines prints one line per group of metrics", () => {
    expect(normaliseSpaces(formatWatchLines(createState()))).toEqual([
      "  throughput     150 ops/s now, 125 mean; p99 now 42.0 µs",
      "  memory         4.00 MiB: index 3.00 MiB, cache 1.00 MiB",
      "  disk           9.00 MiB in 3 files, dead 1.00 MiB, compaction debt 2.00 MiB",
      "  amplification  write 1.50, read 2.00, space 1.10",
      "  cache, filters 90.0 % cache hits now; 0.90 % filter false positives",
      "  stalls         2 (3.00 ms)",
      "  levels         L0: 4 files (1.00 MiB), L2: 9 files (8.00 MiB)",
      "  background     compaction (4 files [2J) for 1.20 s; " +
        "completed in this run: 12 flush, 3 compaction",
    ]);
  });

  test("formatWatchLine prints the main metrics on a single line", () => {
    expect(normaliseSpaces([formatWatchLine(createState())])).toEqual([
      "150 ops/s now, 125 mean, p99 now 42.0 µs, memory 4.00 MiB, disk 9.00 MiB, " +
        "write ampl. 1.50, compaction debt 2.00 MiB, 90.0 % cache hits now, stalls 2 (3.00 ms), " +
        "compaction (4 files [2J) for 1.20 s",
    ]);
  });

  test("engine statistics that are older than a second are shown with their age", () => {
    const old = createState({ statsAgeMs: 8200 });
    expect(normaliseSpaces(formatWatchLines(old))[1]).toBe(
      "  engine         statistics 8.20 s old",
    );
    expect(normaliseSpaces([formatWatchLine(old)])[0]).toContain(
      "p99 now 42.0 µs, statistics 8.20 s old, memory",
    );
  });

  test("statistics that the engine does not report are omitted", () => {
    const bare = createState({ stats: {}, p99Ns: undefined, work: [], ended: new Map() });
    expect(normaliseSpaces(formatWatchLines(bare))).toEqual([
      "  throughput     150 ops/s now, 125 mean",
    ]);
    expect(normaliseSpaces([formatWatchLine(bare)])).toEqual(["150 ops/s now, 125 mean"]);
  });
});

describe("the live view", () => {
  function createView(stream: Terminal | { write(text: string): void }, watch = true) {
    const clock = new VirtualTime(0);
    const warn = (line: string) => stream.write(`ringbench: ${line}\n`);
    const display = new ProgressDisplay(
      { stderr: stream, clock, colour: false, warn },
      { isWatching: watch },
    );
    display.onEvent({ type: "plan", runCount: 2 });
    return { ...emitPhases(display.onEvent), onState: display.onState, warn: display.warn };
  }

  test("redraws its block in place on a terminal, and erases it when the run ends", () => {
    const terminal = new Terminal();
    const view = createView(terminal);
    view.begin("lsm fillrandom", true);
    expect(terminal.screen).toEqual(["[1/2] lsm fillrandom ..."]);
    view.update(createState().progress);
    expect(terminal.screen).toHaveLength(1);
    view.onState(createState());
    expect(terminal.screen).toHaveLength(9);
    expect(terminal.screen[0]).toContain("[1/2] lsm fillrandom [######....");
    expect(terminal.isAtLineStart).toBe(true);
    view.update(createState().progress);
    view.onState(createState({ stats: { stalls: 0 } }));
    expect(normaliseSpaces(terminal.screen).slice(1)).toEqual([
      "  throughput     150 ops/s now, 125 mean; p99 now 42.0 µs",
      "  stalls         0",
      expect.stringContaining("  background     compaction"),
    ]);
    view.end(undefined);
    expect(terminal.screen).toEqual([]);
  });

  test("prints a warning above the block, and keeps the block", () => {
    const terminal = new Terminal();
    const view = createView(terminal);
    view.begin("lsm fillrandom", true);
    view.onState(createState());
    const block = terminal.screen;
    view.warn("interrupted: finishing the current step");
    expect(terminal.screen).toEqual([
      "ringbench: interrupted: finishing the current step",
      ...block,
    ]);
    view.onState(createState());
    expect(terminal.screen.slice(1)).toEqual(block);
    expect(terminal.isAtLineStart, "a second Ctrl-C may end the process here").toBe(true);
  });

  test("never wraps, scrolls or changes a terminal mode", () => {
    const terminal = new Terminal(30, 6);
    const view = createView(terminal);
    view.begin("a name that is far longer than the terminal is wide", true);
    for (let i = 0; i < 5; i++) view.onState(createState());
    expect(terminal.screen).toHaveLength(5);
    // biome-ignore lint/suspicious/noControlCharactersInRegex: the test inspects escapes.
    const escapes = new Set(terminal.text.match(/\x1b\[[^A-Za-z]*[A-Za-z]/g));
    expect([...escapes].filter((each) => !/^.\[\d*[AJK]$/.test(each))).toEqual([]);
  });

  test("prints one line per update, without escapes, if there is no terminal", () => {
    let text = "";
    const view = createView({
      write: (part) => {
        text += part;
      },
    });
    view.begin("lsm fillrandom", true);
    view.update(createState().progress);
    view.onState(createState());
    view.onState(createState());
    const lines = normaliseSpaces(text.trimEnd().split("\n"));
    expect(lines).toHaveLength(3);
    expect(lines[1]).toMatch(/^\[1\/2\] lsm fillrandom: 25 %, 150 ops\/s now, .*debt 2.00 MiB/);
    expect(text).not.toContain("\u001b");
  });

  test("ignores updates of the live metrics without --watch", () => {
    const terminal = new Terminal();
    const view = createView(terminal, false);
    view.begin("lsm fillrandom", true);
    view.onState(createState());
    expect(terminal.screen).toEqual(["[1/2] lsm fillrandom ..."]);
  });
});

/**
 * Returns the source of a custom engine that keeps its records in a map, and reports a flush every
 * 500 puts.
 */
function generateReportingEngine(root: string): string {
  const engine = JSON.stringify(path.join(root, "engines/null/null.ts"));
  return `import { nullModule } from ${engine};
export const engine = {
  ...nullModule,
  name: "reporting",
  async open(options) {
    const inner = await nullModule.open(options);
    const records = new Map();
    let puts = 0;
    return new Proxy(inner, {
      get(target, name) {
        if (name === "stats") return () => ({ writes: puts, diskBytes: 100 * puts });
        const get = (key) => records.get(key.join())?.slice();
        if (name === "get") return get;
        if (name === "getMany") return (keys) => keys.map(get);
        if (name === "delete") return (key) => void records.delete(key.join());
        const value = target[name];
        if (typeof value !== "function") return value;
        if (name !== "put") return value.bind(target);
        return (key, bytes) => {
          if (++puts % 500 === 0) {
            options.onEvent({ kind: "flush", phase: "begin", id: puts, detail: "memory" });
            options.onEvent({ kind: "flush", phase: "end", id: puts, bytes: 4096 });
          }
          records.set(key.join(), new Uint8Array(bytes));
          return target.put(key, bytes);
        };
      },
    });
  },
};
`;
}

describe("from the command line", () => {
  let dir: string;
  let engine: string;

  beforeAll(() => {
    dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-watch-"));
    engine = path.join(dir, "reporting.ts");
    fs.writeFileSync(engine, generateReportingEngine(process.cwd()));
  });

  afterAll(() => {
    fs.rmSync(dir, { recursive: true, force: true });
  });

  function expectEventsAndSamples(result: Result, puts: number): void {
    resultSchema.parse(result);
    const [row] = result.rows;
    expect(row!.events).toHaveLength(puts / 500);
    expect(row!.events![0]).toMatchObject({ kind: "flush", detail: "memory", bytes: 4096 });
    const { cpuNs, deviceBytesRead, deviceBytesWritten, anonymousBytes, ...stats } =
      row!.samples!.at(-1)!.stats;
    expect(stats).toEqual({ writes: puts, diskBytes: 100 * puts });
    expect(anonymousBytes !== undefined).toBe(hasProc());
    // Without /proc, the runner cannot see that this engine wrote no files, so it waits for the
    // engine's syncs and compactions to finish (`settled`). The CPU time of that wait is in the
    // row's costs, but not in any sample.
    if (hasProc() || row!.settled === undefined) expect(cpuNs).toBe(row!.costs!.cpuNs);
    else expect(cpuNs).toBeLessThanOrEqual(row!.costs!.cpuNs);
    expect({ deviceBytesRead, deviceBytesWritten }).toEqual({
      deviceBytesRead: row!.costs!.deviceBytesRead,
      deviceBytesWritten: row!.costs!.deviceBytesWritten,
    });
  }

  test("`engines` writes background events to the result, the page and the CSV", async () => {
    const out = path.join(dir, "out");
    const size = ["--benchmarks", "fillrandom", "--records", "5000", "--durability", "memory"];
    const run = await cli(
      "engines",
      "--engines",
      engine,
      ...size,
      "--json",
      "--out",
      out,
      "--watch",
    );
    expect(run.err).not.toContain("failed");
    expect(run.exit).toBe(0);
    expectEventsAndSamples(JSON.parse(run.out) as Result, 5000);
    const csv = fs.readFileSync(path.join(out, "events.csv"), "utf8").split("\n");
    expect(csv[0]).toContain("kind,startMs,endMs,busyMs,count,bytes,detail");
    expect(csv).toHaveLength(1 + 10 + 1);
    const page = fs.readFileSync(path.join(out, "report.html"), "utf8");
    expect(page.includes("background events, each from its start to its end")).toBe(true);
  });

  test("`ycsb` accepts -s and --watch together", async () => {
    const workload = ["--preset", "workloada", "-p", "recordcount=3000"];
    const storeArgs = [
      "--engine",
      engine,
      "--dir",
      path.join(dir, "ycsb"),
      "--durability",
      "memory",
    ];
    const run = await cli("ycsb", "load", ...storeArgs, ...workload, "-s", "--watch", "--json");
    expect(run.exit).toBe(0);
    expectEventsAndSamples(JSON.parse(run.out) as Result, 3000);
    expect(run.err).toMatch(/^reporting load: .+ ops\/s, p99 /m);
  });

  test("--watch prints the metrics every second", async () => {
    const limit = ["--operations", "1e9", "--records", "1000", "--time", "1.3s"];
    const benchmarkArgs = ["--benchmarks", "fillrandom", "--durability", "memory", ...limit];
    const run = await cli("engines", "--engines", engine, ...benchmarkArgs, "--watch");
    const states = normaliseSpaces(run.err.split("\n")).filter((line) =>
      line.includes("ops/s now"),
    );
    expect(states.length).toBeGreaterThanOrEqual(1);
    expect(states[0]).toMatch(/^\[1\/1\] reporting fillrandom: \d+ %, .* mean, p99 now .*disk /);
  });
});
