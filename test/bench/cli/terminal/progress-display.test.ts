import { afterEach, describe, expect, test, vi } from "vitest";
import {
  type DisplayOptions,
  ProgressDisplay,
} from "../../../../bench/cli/terminal/progress-display.ts";
import type { LiveState } from "../../../../bench/measure/record/watch.ts";
import { emitPhases } from "../../../../bench/run/phase-events.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { VirtualTime } from "../../virtual-time.ts";
import { Terminal } from "../terminal.ts";

const HALF = { finished: 50, total: 100, elapsedNs: 1e9, opsPerSec: 50 };
const ROW = { operations: 100, succeeded: 100, errors: 0, opsPerSec: 50 } as Row;
const BAR = "[############............] 50 % 50.0 ops/s";

afterEach(() => vi.unstubAllEnvs());

interface Setup extends DisplayOptions {
  readonly isTTY?: boolean;
  readonly columns?: number;
}

function setUp({ isTTY = true, columns = 80, ...options }: Setup = {}) {
  // Plain lines may be of any length.
  const terminal = new Terminal(isTTY && columns > 0 ? columns : 1000);
  const { write } = terminal;
  const clock = new VirtualTime(0);
  const warn = (line: string) => write(`ringbench: ${line}\n`);
  const stderr = { isTTY, columns, write };
  const display = new ProgressDisplay({ stderr, clock, colour: false, warn }, options);
  return {
    terminal,
    display,
    /** The lines on the terminal, with ordinary spaces before units. */
    screen: () => terminal.screen.map((line) => line.replaceAll("\u202f", " ")),
    wait: (seconds: number) => clock.spend(seconds * 1e9),
    estimate: (seconds: number) =>
      display.onEvent({ type: "estimate", remainingMs: seconds * 1e3 }),
    begin: (label: string, isMeasured = true) => {
      const phase = emitPhases(display.onEvent);
      phase.begin(label, isMeasured);
      return phase;
    },
  };
}

describe("on a terminal", () => {
  test("a phase has one line, which its result replaces; only measured phases are counted", () => {
    const { display, terminal, screen, begin, estimate } = setUp({ columns: 100 });
    display.onEvent({ type: "plan", runCount: 2 });
    estimate(58);
    const phase = begin("lsm load", false);
    expect(screen()).toEqual(["lsm load ..., about 60 s left"]);
    phase.begin("lsm get", true);
    phase.update(HALF);
    expect(screen()).toEqual([`[1/2] lsm get ${BAR}, about 60 s left`]);
    phase.end(ROW);
    expect(screen()).toEqual(["[1/2] lsm get: 50.0 ops/s"]);
    expect(terminal.isAtLineStart).toBe(true);
  });

  test("a phase without a total has a count instead of a bar", () => {
    const { screen, begin } = setUp();
    begin("lsm").update({ ...HALF, finished: 1234, total: 0 });
    expect(screen()).toEqual(["lsm 1,234 ops, 50.0 ops/s"]);
  });

  test("concurrent phases take turns on the bar each second, and keep their labels", () => {
    const { screen, begin, wait } = setUp();
    const a = begin("a");
    const b = begin("b");
    b.update(HALF);
    a.update(HALF);
    expect(screen()).toEqual([`b ${BAR}`]);
    wait(1);
    a.update(HALF);
    b.update(HALF);
    expect(screen()).toEqual([`a ${BAR}`]);
    b.end(ROW);
    expect(screen()).toEqual(["b: 50.0 ops/s", `a ${BAR}`]);
    a.end(undefined);
    expect(screen()).toEqual(["b: 50.0 ops/s"]);
  });

  test("the count goes up in order, although concurrent runs end in another", () => {
    const { display, screen, begin } = setUp();
    display.onEvent({ type: "plan", runCount: 3 });
    const phases = ["a", "b", "c"].map((label) => begin(label));
    for (const i of [2, 0, 1]) phases[i]!.end(ROW);
    expect(screen()).toEqual(["[1/3] c", "[2/3] a", "[3/3] b"].map((it) => `${it}: 50.0 ops/s`));
  });

  test("an active fault stays on a line that has no room for the throughput", () => {
    const { screen, begin } = setUp({ columns: 30 });
    begin("with hints").update({ ...HALF, faults: "n2 down" });
    expect(screen()).toEqual(["with hints 50 %, n2 down"]);
  });

  test("a run of one operation ends with its duration", () => {
    const { screen, begin } = setUp();
    const loop = { kind: "closed", clients: 1 } as const;
    begin("lsm compact").end({ ...ROW, operations: 1, opsPerSec: 4, loop });
    expect(screen()).toEqual(["lsm compact: 250 ms"]);
  });

  test("warnings, notes and the output of engines stay above the bar", () => {
    const { display, screen, begin } = setUp();
    begin("lsm").update(HALF);
    display.onEvent({ type: "warning", message: "hot" });
    display.onEvent({ type: "info", message: "a note" });
    display.onEvent({ type: "output", stream: "stdout", text: "one\ntwo\n" });
    expect(screen()).toEqual(["ringbench: hot", "a note", "one", "two", `lsm ${BAR}`]);
  });

  test("the bar does not erase output that does not end in a newline", () => {
    const { display, screen, begin } = setUp();
    const phase = begin("lsm");
    for (const text of ["open", "ing"]) display.onEvent({ type: "output", stream: "stderr", text });
    phase.update(HALF);
    expect(screen()).toEqual(["opening", `lsm ${BAR}`]);
  });

  test("the metrics of --watch are redrawn below a warning, and erased at the end", () => {
    const { display, screen, begin } = setUp({ isWatching: true });
    const phase = begin("lsm");
    const state = { progress: HALF, meanOpsPerSec: 50, stats: {}, work: [], ended: new Map() };
    display.onState(state as unknown as LiveState);
    const block = screen();
    expect(block.length).toBeGreaterThan(1);
    display.warn("hot");
    expect(screen()).toEqual(["ringbench: hot", ...block]);
    phase.end(ROW);
    expect(screen()).toEqual(["ringbench: hot", "lsm: 50.0 ops/s"]);
  });
});

describe("on a narrow terminal", () => {
  const LONG = "no anti-entropy workloada, valueBytes 400, clients 64, cache 32MiB";

  function draw(label: string, columns: number): string {
    const { screen, begin, estimate } = setUp({ columns });
    estimate(300);
    begin(label).update(HALF);
    expect(screen()).toHaveLength(1);
    return screen()[0]!;
  }

  test("the bar shrinks first, then the label, and then the throughput is omitted", () => {
    const end = "50 % 50.0 ops/s, about 5 min left";
    expect(draw("hashlog readrandom", 80)).toBe(
      `hashlog readrandom [############............] ${end}`,
    );
    expect(draw("[1/6] hashlog readrandom", 80)).toBe(
      `[1/6] hashlog readrandom [######......] ${end}`,
    );
    expect(draw(LONG, 80)).toBe(`no anti-entropy workloada, v...4, cache 32MiB ${end}`);
    expect(draw(LONG, 40)).toBe("no anti-e...2MiB 50 %, about 5 min left");
  });

  test("the estimate survives at every width that can hold it, and no line wraps", () => {
    for (let columns = 2; columns <= 140; columns++) {
      const line = draw(LONG, columns);
      expect(line.length).toBeLessThan(columns);
      if (columns >= 24) expect(line).toMatch(/50 %.*, about 5 min left$/);
    }
  });

  test("a terminal that reports 0 columns is assumed to have 80", () => {
    expect(draw(LONG, 0)).toBe(draw(LONG, 80));
  });
});

describe("plain output", () => {
  test("has a line for each phase and for every ten seconds, and no control characters", () => {
    const { display, terminal, screen, begin, wait, estimate } = setUp({ isTTY: false });
    display.onEvent({ type: "plan", runCount: 2 });
    estimate(11);
    const phase = begin("lmdb readrandom");
    for (let second = 0; second < 19; second++) {
      wait(1);
      phase.update(HALF);
    }
    phase.end({ ...ROW, errors: 3, partial: true });
    expect(screen()).toEqual([
      "[1/2] lmdb readrandom ...",
      "[1/2] lmdb readrandom: 50 %, 50.0 ops/s, about 15 s left",
      "[1/2] lmdb readrandom: 50.0 ops/s, 3 errors, partial",
    ]);
    expect(terminal.text).not.toMatch(/[^\P{Cc}\n]/u);
  });

  test("has a line at once when a fault begins or ends", () => {
    const { screen, begin } = setUp({ isTTY: false });
    const phase = begin("lsm");
    const down = { ...HALF, faults: "n2 down" };
    for (const progress of [HALF, down, down, HALF, HALF]) phase.update(progress);
    expect(screen()).toEqual([
      "lsm ...",
      "lsm: 50 %, 50.0 ops/s, n2 down",
      "lsm: 50 %, 50.0 ops/s, fault ended",
    ]);
  });

  test("a quiet display prints only warnings and notes", () => {
    const { display, screen, begin } = setUp({ isQuiet: true });
    begin("lsm").end(ROW);
    display.showStep("a step");
    display.onEvent({ type: "warning", message: "hot" });
    display.onEvent({ type: "info", message: "a note" });
    expect(screen()).toEqual(["ringbench: hot", "a note"]);
  });
});

describe.each([true, false])("user-supplied text (terminal: %s)", (isTTY) => {
  const TEXT = "a\x1b[2Jb\nc";

  test("cannot move the cursor or add lines", () => {
    const { display, screen, begin } = setUp({ isTTY });
    display.onEvent({ type: "info", message: TEXT });
    const phase = begin(TEXT);
    phase.update({ ...HALF, more: TEXT });
    phase.end({ ...ROW, invalid: true, failure: TEXT });
    display.showStep(TEXT);
    expect(screen()).toHaveLength(isTTY ? 3 : 4);
    for (const line of screen()) expect(line).toMatch(/^a\\.*2Jb c/);
  });

  test("cannot inject GitHub workflow commands", () => {
    vi.stubEnv("GITHUB_ACTIONS", "true");
    const { display, terminal, begin } = setUp({ isTTY });
    begin("::error::a").end({ ...ROW, invalid: true, failure: "##[error]b" });
    display.showStep("::error::c");
    expect(terminal.screen.filter((line) => /^::|##\[/.test(line))).toEqual([]);
  });
});

describe("a status line", () => {
  test("is redrawn when it changes, and erased at the end", () => {
    const { display, terminal, screen } = setUp();
    display.showStatus("read 1 MiB");
    const { text } = terminal;
    display.showStatus("read 1 MiB");
    expect(terminal.text).toBe(text);
    display.showStatus("read 2 MiB");
    display.warn("hot");
    expect(screen()).toEqual(["ringbench: hot", "read 2 MiB"]);
    display.clear();
    expect(screen()).toEqual(["ringbench: hot"]);
  });

  test("has a time estimate while the pace is known and work remains", () => {
    const { display, screen, wait } = setUp();
    const show = (seconds: number, fraction: number) => {
      wait(seconds);
      display.showStatus("runs", fraction);
      return screen()[0]!.replace(/\[.*\] /, "");
    };
    // The time before the first status, such as that of a build, does not count.
    expect(show(500, 0)).toBe("runs 0 %");
    expect(show(1, 0.001)).toBe("runs 0 %");
    expect(show(9, 0.25)).toBe("runs 25 %, about 30 s left");
    expect(show(10, 0.5)).toBe("runs 50 %, about 20 s left");
    // When the progress restarts from 0, the estimate uses only the pace since the restart.
    expect(show(0, 0)).toBe("runs 0 %");
    expect(show(60, 0.25)).toBe("runs 25 %, about 3 min left");
    expect(show(180, 1)).toBe("runs 100 %");
  });

  test("is printed every ten seconds in plain output, whereas every step is printed", () => {
    const { display, screen, wait } = setUp({ isTTY: false, mayEndEarly: true });
    for (let second = 0; second < 16; second++) {
      display.showStatus(`second ${second}`, second / 64);
      wait(1);
    }
    display.showStep("a step", 16 / 64);
    expect(screen()).toEqual(["second 10, up to 55 s left", "a step, up to 50 s left"]);
  });
});

test("brief plain output has one line every ten seconds, however many phases begin", () => {
  const { begin, wait, screen } = setUp({ isTTY: false, isBrief: true });
  for (const label of ["a", "b", "c", "d", "e"]) {
    begin(label);
    wait(6);
  }
  expect(screen().filter((line) => line !== "")).toEqual(["c", "e"]);
});

test("a simulation without a cost profile leaves no throughput in a log", () => {
  const { screen, begin, wait } = setUp({ isTTY: false });
  const phase = begin("sim");
  wait(10);
  phase.update({ ...HALF, withoutCosts: true });
  phase.end({ ...ROW, target: "sim" });
  expect(screen()).toEqual(["sim ...", "sim: 50 %, simulated", "sim: done"]);
});
