// `ringbench sim`: runs a cluster with faults in virtual time, reproducible by seed, and checks it.

import fs from "node:fs";
import path from "node:path";
import { Command } from "commander";
import type { Scenario } from "../../../cluster/simulation/scenario.ts";
import { SCENARIOS } from "../../../cluster/simulation/scenarios.ts";
import { keepAll, type PlanSubset } from "../../../cluster/simulation/shrink.ts";
import { drawPlan, type SimulationResult } from "../../../cluster/simulation/simulate.ts";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import {
  type LedgerRun,
  ledgerRunSchema,
  type SimDocument,
} from "../../../reports/model/commands/sim.ts";
import type { Row } from "../../../reports/model/result.ts";
import { Random } from "../../../workloads/random.ts";
import type { CliContext } from "../../cli/context.ts";
import { InterruptibleDisplay } from "../../cli/terminal/interruptible-display.ts";
import type { ProgressDisplay } from "../../cli/terminal/progress-display.ts";
import { captureEnvironment } from "../../doctor/environment.ts";
import { makeResult } from "../../measure/result.ts";
import type { Timer } from "../../measure/time/timer.ts";
import { saveReport } from "../../run/save-report.ts";
import { WorkThread } from "../../run/worker/work-thread.ts";
import { parseCount, parseIndexes, parseTimeIn } from "../../spec/numbers.ts";
import { checkFolder } from "../../system/folders.ts";
import { readInput } from "../../system/input/input-file.ts";
import { shareResult } from "../../system/redaction.ts";
import { Exit, parseChoice, UsageError } from "../../system/usage.ts";
import {
  buildSimAnswer,
  buildSimDocument,
  formatSimDocument,
  formatSubsetFlags,
} from "./document.ts";
import type { SimTask, SimThreadMessage } from "./thread.ts";

/**
 * The history of a seed stays in memory until it is checked, and the checkers need memory and time
 * quadratic in its length. At this limit the busiest scenario takes about a gigabyte and a minute.
 */
const MINUTES_MAX = 30;

/** Maximum number of seeds in a report; longer reports are hard to read. */
const ROWS_MAX = 12;

const MS_PER_MINUTE = 60_000;
const HOURS_PER_YEAR = 24 * 365.25;
const STATUS_INTERVAL_NS = 2e9;

const EXAMPLE = `
Scenarios:
${SCENARIOS.map(formatScenario).join("\n")}

Examples:
  $ ringbench sim --seed 7
  $ ringbench sim --seeds 100 --scenario register --minutes 2 --json
  $ ringbench sim --seeds 100 --first-seed 101
  $ ringbench sim --seeds 12 --plant ack-before-durable
  $ ringbench sim --scenario lost-actor-state --seeds 20 --plant no-epochs
  $ ringbench sim --scenario cap
  $ ringbench sim --scenario scale-out --seeds 3 --out report
  $ ringbench sim --seeds 1000 --ledger results/ledger.jsonl
  $ ringbench sim --scenario register --histories h && \\
      ringbench check-history h/history-1.jsonl --model register --format jsonl

Exit code 1 if a guarantee was violated. The same seed gives the same run and the same digest on
every machine. Each violation is printed with a command that replays it, and with a command that
replays the smallest subset of faults and operations that still fails.`;

interface SimFlags {
  readonly seed?: string;
  readonly seeds?: string;
  readonly firstSeed?: string;
  readonly scenario: string;
  readonly minutes: string;
  readonly plant?: string;
  readonly shrink: string;
  readonly onlyFaults?: string;
  readonly onlyOperations?: string;
  readonly histories?: string;
  readonly ledger?: string;
  readonly out?: string;
  readonly json?: true;
}

export function createSimCommand(context: CliContext, done: (exit: Exit) => void): Command {
  return new Command("sim")
    .option("--seed <n>", "the seed to run (default: 1)")
    .option("--seeds <n>", "number of seeds to run, starting from 1")
    .option("--first-seed <n>", "with --seeds: the seed to start from")
    .option("--scenario <name>", "the scenario to run", SCENARIOS[0]!.name)
    .option("--minutes <n>", `virtual minutes of faults per seed, up to ${MINUTES_MAX}`, "1")
    .option("--plant <bug>", "inject one of the scenario's known bugs, to test the checkers")
    .option("--shrink <n>", "maximum number of runs spent on shrinking a failure", "200")
    .option("--only-faults <index,...>", "run only these faults of the seed: 0,3-7 or none")
    .option("--only-operations <index,...>", "run only these operations of the seed")
    .option("--histories <dir>", "write the client history of each seed, for check-history")
    .option(
      "--ledger <file>",
      "continue after the seeds recorded in this file, and record the new ones",
    )
    .option("--out <dir>", `write a report with timelines of the first ${ROWS_MAX} seeds`)
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action(async (flags: SimFlags) => {
      done(await runSimCommand(context, flags));
    });
}

async function runSimCommand(context: CliContext, flags: SimFlags): Promise<Exit> {
  const names = SCENARIOS.map(({ name }) => name);
  const name = parseChoice("--scenario", flags.scenario, names);
  const scenario = SCENARIOS.find((candidate) => candidate.name === name)!;
  const planted = parsePlantedBug(scenario, flags.plant);
  const minutes = parseMinutes(flags.minutes);
  const ledger = openLedger(flags);
  const { firstSeed, seeds } = parseSeeds(flags, ledger?.nextSeed(name, minutes));
  const kept = parsePlanSubset(flags, scenario, { firstSeed, seeds, minutes });
  const shrinkAttemptsMax = parseCount("--shrink", flags.shrink, { min: 0, max: 1_000_000 });
  checkHistories(flags.histories, firstSeed, seeds);
  const task: SimTask = {
    scenario: name,
    firstSeed,
    seeds,
    minutes,
    planted,
    kept,
    shrinkAttemptsMax,
    histories: flags.histories,
    rowsMax: flags.out === undefined ? 0 : ROWS_MAX,
  };
  checkFolder("--out", flags.out);
  const startedAtMs = wallClockMs();
  const startNs = context.clock.now();
  const { result, rows } = await runSimulation(context, task);
  const realSeconds = (context.clock.now() - startNs) / 1e9;
  const command = `${context.program} sim --scenario ${name} --minutes ${minutes}`;
  const plantFlag = planted === undefined ? "" : ` --plant ${planted}`;
  const subsetFlags = kept === undefined ? "" : formatSubsetFlags(kept);
  const invocation = { realSeconds, command, flags: `${plantFlag}${subsetFlags}`, task };
  const document = buildSimDocument(scenario, result, invocation);
  context.out(flags.json ? `${JSON.stringify(document)}\n` : formatSimDocument(document));
  ledger?.add(document);
  if (flags.out !== undefined) {
    const page = await saveSimReport(context, flags.out, rows, document, startedAtMs);
    context.warn(`report: ${page}`);
  }
  if (ledger !== undefined) context.stderr.write(`${ledger.formatSummary(name)}\n`);
  if (document.partial) return Exit.interrupted;
  if (document.violations.length > 0) return Exit.bad;
  if (document.operations > 0) return Exit.ok;
  context.warn("nothing to check: no client sent a request");
  return Exit.inconclusive;
}

/**
 * The first signal stops the simulation after its current work; a second signal ends the process.
 */
async function runSimulation(
  context: CliContext,
  task: SimTask,
): Promise<{ readonly result: SimulationResult; readonly rows: readonly Row[] }> {
  const thread = WorkThread.take<SimTask, SimThreadMessage, SimulationResult>(
    new URL("./thread.ts", import.meta.url),
    "the run did not fit in memory; use fewer --minutes and more --seeds instead",
  );
  using display = new InterruptibleDisplay(context);
  using progress = new SimProgress(display, context.timer, task);
  const rows: Row[] = [];
  try {
    const result = await thread.run(
      task,
      display.signal,
      (note) => {
        if (note.kind === "row") rows.push(note.row);
        else progress.receive(note);
      },
      (stream, text) => display.onEvent({ type: "output", stream, text }),
    );
    thread.release();
    return { result, rows };
  } catch (error) {
    await thread.close();
    throw error;
  }
}

function parseMinutes(text: string): number {
  const minutes = parseTimeIn("min", "--minutes", text, { min: 0.01 });
  if (minutes <= MINUTES_MAX) return minutes;
  throw new UsageError(
    `--minutes must be at most ${MINUTES_MAX}, got ${text}: the checkers keep a seed's ` +
      "entire history in memory; run more --seeds instead",
  );
}

function openLedger({ ledger, seed, firstSeed, plant, ...rest }: SimFlags): SimLedger | undefined {
  if (ledger === undefined) return undefined;
  const others = [seed, firstSeed, plant, rest.onlyFaults, rest.onlyOperations];
  if (others.every((flag) => flag === undefined)) return new SimLedger(ledger);
  throw new UsageError(
    "--ledger chooses the seeds itself, and cannot be used with --seed, --first-seed, " +
      "--plant, --only-faults or --only-operations: use --seeds to set how many to run",
  );
}

/** @param next the first seed, unless `--seed` or `--first-seed` is given */
function parseSeeds(
  { seed, seeds, firstSeed }: SimFlags,
  next = 1,
): { firstSeed: number; seeds: number } {
  if (seeds === undefined) {
    if (firstSeed !== undefined)
      throw new UsageError("--first-seed requires --seeds, the number of seeds to run");
    return { firstSeed: parseCount("--seed", seed ?? `${next}`, { min: 0 }), seeds: 1 };
  }
  if (seed !== undefined) {
    throw new UsageError("--seed cannot be used with --seeds: choose one");
  }
  const count = parseCount("--seeds", seeds, { min: 1, max: 10_000_000 });
  const max = Number.MAX_SAFE_INTEGER - count;
  const first = parseCount("--first-seed", firstSeed ?? `${next}`, { min: 0, max });
  return { firstSeed: first, seeds: count };
}

function parsePlantedBug(scenario: Scenario, name: string | undefined): string | undefined {
  if (name === undefined) return undefined;
  const names = Object.keys(scenario.bugs);
  const others = SCENARIOS.filter(({ bugs }) => Object.hasOwn(bugs, name));
  if (names.includes(name) || others.length === 0) return parseChoice("--plant", name, names);
  const all = others.map((other) => other.name).join(" or ");
  const problem = `--plant ${name} is not a bug of scenario ${scenario.name}`;
  throw new UsageError(`${problem}: add --scenario ${all}`);
}

/**
 * Parses `--only-faults` and `--only-operations`. Throws UsageError for an index outside the seed's
 * plan, which is the list of faults and operations generated from the seed.
 */
function parsePlanSubset(
  { onlyFaults, onlyOperations }: SimFlags,
  scenario: Scenario,
  { firstSeed, seeds, minutes }: Pick<SimTask, "firstSeed" | "seeds" | "minutes">,
): PlanSubset | undefined {
  if (onlyFaults === undefined && onlyOperations === undefined) return undefined;
  if (seeds > 1)
    throw new UsageError("--only-faults and --only-operations require a single --seed");
  const all = keepAll(drawPlan(scenario, new Random(firstSeed), minutes));
  const pick = (flag: string, text: string | undefined, available: readonly number[]) => {
    if (text === undefined) return available;
    const indexes = parseIndexes(flag, text);
    const last = indexes.at(-1) ?? -1;
    if (last < available.length) return indexes;
    const limit =
      `seed ${firstSeed} generates only ${available.length} ` +
      `${flag === "--only-faults" ? "faults" : "operations"}, numbered from 0`;
    throw new UsageError(
      `${flag} contains index ${last}, but ${limit}: use the same ` +
        "--minutes and --scenario as the printed command",
    );
  };
  return {
    faults: pick("--only-faults", onlyFaults, all.faults),
    operations: pick("--only-operations", onlyOperations, all.operations),
  };
}

function formatScenario({ name, description, bugs }: Scenario): string {
  const lines = [`  ${name}: ${description}`];
  for (const [bug, effect] of Object.entries(bugs)) lines.push(`    --plant ${bug}: ${effect}`);
  return lines.join("\n");
}

/**
 * Throws UsageError if the folder is not writable, or already has a history for one of the seeds.
 */
function checkHistories(dir: string | undefined, firstSeed: number, seeds: number): void {
  if (dir === undefined) return;
  checkFolder("--histories", dir);
  for (const name of fs.existsSync(dir) ? fs.readdirSync(dir) : []) {
    const seed = Number(/^history-(\d+)\.jsonl$/.exec(name)?.[1] ?? -1);
    if (seed < firstSeed || seed >= firstSeed + seeds) continue;
    const file = path.join(dir, name);
    throw new UsageError(
      `--histories: ${file} already exists: remove it, or choose another folder`,
    );
  }
}

/** Prints violations, and shows the progress of the simulation. */
class SimProgress {
  readonly #display: ProgressDisplay;
  readonly #timer: Timer;
  readonly #task: SimTask;
  #reached = { seed: 0, virtualMs: 0 };
  #shownMs = 0;
  #fraction = 0;
  #cancel: () => void;

  constructor(display: ProgressDisplay, timer: Timer, task: SimTask) {
    this.#display = display;
    this.#timer = timer;
    this.#task = task;
    this.#cancel = this.#scheduleStatus();
  }

  receive(note: Exclude<SimThreadMessage, { readonly kind: "row" }>): void {
    const { seeds } = this.#task;
    if (note.kind === "time") this.#reached = note;
    else if (note.kind === "attempt") this.#display.printLine(note.line);
    else if (note.kind === "seed") {
      this.#display.showStep(`${note.done} of ${seeds} seeds`, this.#advance(note.done));
    } else {
      for (const checker of note.checkers) {
        this.#display.warn(`seed ${note.seed}: ${checker} found a violation`);
      }
    }
  }

  [Symbol.dispose](): void {
    this.#cancel();
  }

  /**
   * The status line is updated by a timer, since the thread sends nothing while its checkers run.
   */
  #scheduleStatus(): () => void {
    return this.#timer.after(STATUS_INTERVAL_NS, () => {
      this.#showStatus();
      this.#cancel = this.#scheduleStatus();
    });
  }

  #showStatus(): void {
    const { seed, virtualMs } = this.#reached;
    const { firstSeed, seeds, minutes } = this.#task;
    if (virtualMs === 0) return;
    // Virtual time does not advance while the checkers run.
    const activity = virtualMs === this.#shownMs ? ", checking the history" : "";
    this.#shownMs = virtualMs;
    const reached = virtualMs / MS_PER_MINUTE;
    const at =
      reached <= minutes
        ? `at ${reached.toFixed(2)} of ${minutes} virtual minutes`
        : `${minutes} virtual minutes have elapsed, waiting for the last responses`;
    const seedCounter = seeds === 1 ? "" : ` (${seed - firstSeed + 1} of ${seeds})`;
    const fraction = this.#advance(seed - firstSeed + Math.min(1, reached / minutes));
    this.#display.showStatus(`seed ${seed}${seedCounter}: ${at}${activity}`, fraction);
  }

  /**
   * Returns the completed fraction. It never decreases, since that would reset the time estimate.
   */
  #advance(seedsDone: number): number {
    this.#fraction = Math.max(this.#fraction, seedsDone / this.#task.seeds);
    return this.#fraction;
  }
}

/**
 * Writes the report of `--out`, with one row per seed that shows faults and operations. Its config
 * includes the `envelope`, the fault limits within which the guarantees are claimed. Returns the
 * path of its page; throws EngineError when it cannot be written.
 */
function saveSimReport(
  context: CliContext,
  out: string,
  rows: readonly Row[],
  document: SimDocument,
  startedAtMs: number,
): Promise<string> {
  const { scenario, firstSeed, seeds, minutes, envelope, partial } = document;
  const result = makeResult({
    kind: "sim",
    title: `Simulation: ${scenario}`,
    startedAtMs,
    argv: context.argv,
    seed: firstSeed,
    environment: captureEnvironment(out),
    skipped: [],
    rows,
    partial,
    config: { scenario, firstSeed, seeds, minutes, ...envelope },
  });
  return saveReport(out, shareResult({ ...result, answer: buildSimAnswer(document) }));
}

/**
 * A log of all simulation runs, one per line. The next run continues after the recorded seeds, so
 * that nightly runs always cover new seeds.
 */
class SimLedger {
  readonly #file: string;
  readonly #runs: LedgerRun[];

  /** A missing file counts as empty. @throws UsageError with the number of an invalid line */
  constructor(file: string) {
    this.#file = file;
    checkFolder("--ledger", path.dirname(file));
    const text = fs.existsSync(file) ? readInput(file) : "";
    const lines = text.split("\n");
    this.#runs = lines.flatMap((line, i) => (line === "" ? [] : [readRun(line, file, i + 1)]));
  }

  /** The first seed that the scenario has not yet run with this many minutes. */
  nextSeed(scenario: string, minutes: number): number {
    const matching = this.#runs.filter(
      (entry) => entry.scenario === scenario && entry.minutes === minutes,
    );
    return Math.max(1, ...matching.map(({ firstSeed, seeds }) => firstSeed + seeds));
  }

  /**
   * Appends the run to the file immediately. Seeds skipped because of an interrupt are not
   * recorded.
   */
  add(document: SimDocument): void {
    const { scenario, minutes, firstSeed, seeds, virtualHours, operations, digest } = document;
    if (seeds === 0) return;
    const violations = document.violations.map(({ checker, seed }) => ({ checker, seed }));
    const run = { scenario, minutes, firstSeed, seeds, virtualHours, operations, digest };
    this.#runs.push({ ...run, violations });
    fs.appendFileSync(this.#file, `${JSON.stringify({ ...run, violations })}\n`);
  }

  formatSummary(scenario: string): string {
    const runs = this.#runs.filter((entry) => entry.scenario === scenario);
    const hours = runs.reduce((sum, { virtualHours }) => sum + virtualHours, 0);
    const violations = runs.reduce((sum, run) => sum + run.violations.length, 0);
    const percent = ((100 * hours) / HOURS_PER_YEAR).toFixed(2);
    const coverage = `in ${runs.length} run${runs.length === 1 ? "" : "s"}, ${percent} % of a year`;
    const found = `${violations} violation${violations === 1 ? "" : "s"}`;
    return `ledger      ${hours.toFixed(1)} virtual hours ${coverage}; ${found}`;
  }
}

function readRun(line: string, file: string, number: number): LedgerRun {
  try {
    return ledgerRunSchema.parse(JSON.parse(line));
  } catch {
    throw new UsageError(
      `${file}:${number} is not a valid ledger entry: use another --ledger file`,
    );
  }
}
