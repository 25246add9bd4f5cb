// `ringbench conform MODULE`: runs the conformance suite and a short benchmark on one engine, or
// the suite on one compaction policy.

import { Command } from "commander";
import {
  type SupervisedReport,
  type SupervisedResult,
  superviseConformance,
} from "../../../../engines/conformance/supervisor.ts";
import { EngineError } from "../../../../engines/errors.ts";
import { isDriverEngine, loadEngine, normaliseEngineName } from "../../../../engines/registry.ts";
import {
  formatCommand,
  formatCount,
  formatCountWithNoun,
  formatNanoseconds,
  formatRate,
  quoteShellArg,
} from "../../../../reports/format.ts";
import type { ConformDocument } from "../../../../reports/model/commands/conform.ts";
import { toSingleLine } from "../../../../reports/text/layout/plain-text.ts";
import { prepareEngines } from "../../../methods/engines/method.ts";
import { dbBenchSuite } from "../../../methods/engines/suites.ts";
import { runBenchmark } from "../../../run/lifecycle.ts";
import { checkEngineFile } from "../../../spec/engine-list.ts";
import { parseCount, parseTimeIn } from "../../../spec/numbers.ts";
import { listPowerLossArgs } from "../../../system/conform-advice.ts";
import { DataDir } from "../../../system/data-dir.ts";
import { checkDataFolder } from "../../../system/folders.ts";
import { redactDocument } from "../../../system/redaction.ts";
import { Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { InterruptibleDisplay } from "../../terminal/interruptible-display.ts";
import { provideNamedEngines } from "../../terminal/named-engines.ts";
import type { ProgressDisplay } from "../../terminal/progress-display.ts";
import { selectCases } from "./select-cases.ts";

const EXAMPLE = `
Examples:
  $ ringbench conform ./my-engine.ts
  $ ringbench conform ./my-engine.ts --filter crash --seed 7
  $ ringbench conform hashlog --no-bench --json
  $ ringbench conform ./my-policy.ts

MODULE is a file, a locally installed package, or a built-in engine. It exports an
EngineModule as \`engine\`, or a CompactionPolicy as \`policy\`. Exit code 1 when a rule is
broken.`;

interface ConformFlags {
  readonly seed: string;
  readonly filter?: string;
  readonly timeout: string;
  readonly bench: boolean;
  readonly dir?: string;
  readonly json?: true;
  readonly verbose?: true;
}

export function createConformCommand(context: CliContext, done: (exit: Exit) => void): Command {
  return new Command("conform")
    .argument("[module]", "the engine or compaction policy: a file, a package or a name")
    .option("--seed <n>", "seed of the random cases", "1")
    .option(
      "--filter <text>",
      "run only cases whose name contains the text, and skip the benchmark",
    )
    .option("--timeout <seconds>", "time limit per case", "60")
    .option("--no-bench", "skip the benchmark")
    .option("--dir <dir>", "folder for temporary data, removed afterwards", "results")
    .option("--verbose", "also list the cases that passed or do not apply")
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action(async (module: string | undefined, flags: ConformFlags) => {
      if (module === undefined)
        throw new UsageError("conform requires <module>, the engine or policy to test");
      done(await conform(context, normaliseEngineName(module), flags));
    });
}

async function conform(context: CliContext, specifier: string, flags: ConformFlags): Promise<Exit> {
  const seed = parseCount("--seed", flags.seed, { min: 0, max: 2 ** 32 - 1 });
  const deadlineMs = 1000 * parseTimeIn("s", "--timeout", flags.timeout, { min: 0.1, max: 86_400 });
  checkEngineFile(specifier);
  const dataParent = checkDataFolder(context, "--dir", flags.dir);
  await provideNamedEngines(context, [specifier]);
  using display = new InterruptibleDisplay(context);
  using dataDir = new DataDir(dataParent);
  const progress = new CaseProgress(display, flags.json !== true);
  const startNs = context.clock.now();
  let isLoaded = false;
  const report = await superviseConformance({
    specifier,
    tempDir: dataDir.path,
    seed,
    deadlineMs,
    signal: display.signal,
    onLoaded: (engineInfo, cases) => {
      isLoaded = true;
      const chosen = selectCases(cases, flags.filter);
      progress.announce(
        formatTitle(engineInfo.policy, engineInfo.name, engineInfo.version),
        chosen.length,
      );
      return chosen;
    },
    onBegin: (name) => progress.begin(name),
    onResult: (result) => progress.finish(result),
  }).catch((error) => {
    const waitedMs = (context.clock.now() - startNs) / 1e6;
    throw isLoaded || waitedMs < deadlineMs
      ? error
      : createOpenTimeoutError(specifier, deadlineMs, error);
  });
  display.clear();
  const conformance = buildDocument(context.program, specifier, seed, report);
  // Policies are not benchmarked, because the short benchmark would hardly trigger compactions.
  const isEngine = conformance.policy === undefined;
  const withBench = flags.bench && flags.filter === undefined && isEngine;
  const benchmark =
    withBench && conformance.conforms && !conformance.partial
      ? await measureBriefly(context, {
          specifier,
          seed,
          dataParent: dataDir.path,
          display,
        })
      : undefined;
  const document = benchmark === undefined ? conformance : { ...conformance, benchmark };
  if (flags.json === true) context.out(`${JSON.stringify(redactDocument(document))}\n`);
  else {
    // Whoever selects cases wants to see which ones ran.
    const listsAll = flags.verbose === true || flags.filter !== undefined;
    context.out(formatConformReport(context.program, document, { withBench, listsAll }));
  }
  return reportOutcome(context, document, display.signal.aborted);
}

/** Creates the error for an engine whose first `open` call, before any case has run, times out. */
function createOpenTimeoutError(
  specifier: string,
  deadlineMs: number,
  cause: unknown,
): EngineError {
  return new EngineError(
    "ENGINE_UNAVAILABLE",
    `engine ${specifier}: \`open\` or the import of the module hangs: no response within ` +
      `${deadlineMs / 1000} s; fix the engine, or raise --timeout`,
    { cause },
  );
}

/** A case's `claims` are the capabilities in the engine's `supports` that the case tests. */
function buildDocument(
  program: string,
  module: string,
  seed: number,
  report: SupervisedReport,
): ConformDocument {
  const { info, results } = report;
  const count = (outcome: SupervisedResult["outcome"]) =>
    results.filter((result) => result.outcome === outcome).length;
  const broken = results.filter(({ outcome }) => outcome === "failed").map(({ rule }) => rule);
  return {
    schemaVersion: 1,
    module,
    engine: info.name,
    ...(info.policy === undefined ? {} : { policy: info.policy }),
    version: info.version,
    description: info.description,
    supports: { ...info.supports },
    seed,
    conforms: broken.length === 0,
    passed: count("passed"),
    failed: count("failed"),
    notApplicable: count("not-applicable"),
    partial: report.partial,
    brokenRules: [...new Set(broken)],
    cases: results.map((result) => ({
      ...result,
      claims: [...result.claims],
      ...(result.outcome === "failed"
        ? { repeat: formatReproCommand(program, module, seed, result.name) }
        : {}),
    })),
  };
}

function formatReproCommand(program: string, module: string, seed: number, name: string): string {
  return (
    `${program} conform ${quoteShellArg(module)} --seed ` +
    `${seed} --filter ${quoteShellArg(name)}`
  );
}

function reportOutcome(context: CliContext, document: ConformDocument, interrupted: boolean): Exit {
  if (document.failed > 0) {
    const rules = document.brokenRules.join(", ");
    const name = document.policy ?? document.engine;
    context.warn(
      `${name} does not conform: ${formatCountWithNoun(document.failed, "case")} failed (${rules})`,
    );
    return Exit.bad;
  }
  if (interrupted) {
    context.warn("interrupted: not every case was run");
    return Exit.interrupted;
  }
  const errors = document.benchmark?.rows.reduce((sum, row) => sum + row.errors, 0) ?? 0;
  if (errors === 0) return Exit.ok;
  context.warn(`${errors} benchmark operations failed`);
  return Exit.bad;
}

function formatTitle(policy: string | undefined, engine: string, version: string): string {
  const name = `${engine} ${version}`;
  return policy === undefined ? name : `${policy}, a compaction policy of ${name}`;
}

const OUTCOME_LABELS = { passed: "pass", failed: "FAIL", "not-applicable": " -  " } as const;

/** Returns advice if the cases of a power loss could not see the engine's syncs. */
function adviseOnSyncs(program: string, { module, cases }: ConformDocument): string | undefined {
  const claims = cases
    .filter(({ name, reason }) => name.startsWith("power:") && reason?.startsWith("inconclusive"))
    .flatMap(({ claims }) => claims);
  const level = ["sync", "group"].find((each) => claims.includes(`durability ${each}`));
  if (level === undefined) return undefined;
  const orElse = isDriverEngine(module) ? "" : ", use options.fileSystem for all files, or";
  const command = `${program} ${formatCommand(listPowerLossArgs(module, level))}`;
  return `To test its syncs${orElse || ","} replay a power loss, which needs strace:\n  ${command}`;
}

function formatConformReport(
  program: string,
  document: ConformDocument,
  { withBench, listsAll }: { readonly withBench: boolean; readonly listsAll: boolean },
): string {
  const { engine, policy, version, passed, failed, notApplicable, partial } = document;
  const title = formatTitle(policy, engine, version);
  const lines = [
    toSingleLine(policy === undefined ? `${title}: ${document.description}` : title),
    "",
  ];
  const listed = document.cases.filter(({ outcome }) => listsAll || outcome === "failed");
  const width = Math.max(10, ...listed.map(({ rule }) => rule.length));
  for (const testCase of listed) {
    const claims = testCase.claims.map((claim) => `supports.${claim}`).join(", ");
    const detail = testCase.outcome === "not-applicable" ? `: ${testCase.reason}` : "";
    lines.push(
      `${OUTCOME_LABELS[testCase.outcome]}  ${testCase.rule.padEnd(width)}  ` +
        `${testCase.name}${detail}`,
    );
    if (testCase.outcome !== "failed") continue;
    lines.push(`      rule ${testCase.rule}: ${testCase.ruleText}`);
    if (claims !== "") lines.push(`      claimed by ${claims}`);
    lines.push(`      observed: ${testCase.message}`);
    lines.push(`      to reproduce: ${testCase.repeat}`);
  }
  if (listed.length > 0) lines.push("");
  const syncAdvice = adviseOnSyncs(program, document);
  const caveat = syncAdvice === undefined ? "" : ", but its syncs were not tested";
  const verdict = document.conforms ? `conforms${caveat}` : "does not conform";
  const counts = `${passed} passed, ${failed} failed, ${notApplicable} not claimed or not testable`;
  lines.push(
    `${toSingleLine(policy ?? engine)} ` +
      `${partial ? "was only partially tested" : verdict}: ${counts}`,
  );
  if (syncAdvice !== undefined) lines.push(syncAdvice);
  if (withBench && !document.conforms)
    lines.push("The benchmark was skipped, since the engine is incorrect.");
  lines.push("");
  if (document.benchmark !== undefined) lines.push(formatBenchmark(document.benchmark), "");
  return [...lines, ...suggestFaultSuite(program, document)].join("\n");
}

/** The cases check the contract, which lets an engine without checksums lose damaged data. */
function suggestFaultSuite(program: string, document: ConformDocument): string[] {
  const { module, conforms, partial, policy, supports } = document;
  if (!conforms || partial || policy !== undefined || !supports.persistent) return [];
  const args = formatCommand(["engines", "--suite", "faults", "--engines", module]);
  return [`next, to test it with damaged files and a full disk: ${program} ${args}`, ""];
}

const RECORDS = 30_000;
/** Time limit per benchmark, so that a slow engine yields a partial row instead of a long wait. */
const TIME_MAX = "5s";
const CACHE = "32MiB";

type ConformBenchmark = NonNullable<ConformDocument["benchmark"]>;

interface BenchmarkOptions {
  readonly specifier: string;
  readonly seed: number;
  readonly dataParent: string;
  readonly display: InterruptibleDisplay;
}

/**
 * Runs a short benchmark, which shows whether the engine works in the harness, and its rough speed.
 * It uses the harness of `engines` with the durability `os`, or else the first level that the
 * engine supports.
 */
async function measureBriefly(
  context: CliContext,
  { specifier, seed, dataParent, display }: BenchmarkOptions,
): Promise<ConformBenchmark> {
  const { supports } = await loadEngine(specifier);
  const reads = supports.scan ? ["readrandom", "readseq"] : ["readrandom"];
  const spec = {
    engines: [specifier],
    benchmarks: ["fillrandom", ...reads].join(","),
    durability: supports.durability.includes("os") ? "os" : supports.durability[0]!,
    cache: CACHE,
    records: String(RECORDS),
    time: TIME_MAX,
    seed: String(seed),
  };
  const { result, failures } = await runBenchmark(
    (session) => prepareEngines(spec, { dir: dataParent }, session),
    {
      ...context,
      out: undefined,
      signal: display.signal,
      emit: display.onEvent,
      // This benchmark sets no memory limit, so it needs no permission to create cgroups.
      allowMemoryLimits: async () => {},
    },
  );
  display.clear();
  if (failures.length > 0) throw failures[0];
  return { indicative: true, records: RECORDS, rows: result.rows };
}

function formatBenchmark({ records, rows }: ConformBenchmark): string {
  const lines = [
    `Short benchmark with ${formatCount(records)} records of ` +
      `${dbBenchSuite.defaultValueBytes} bytes, durability ` +
      `${rows[0]?.durability ?? "unknown"}. Indicative only: use ` +
      "`ringbench engines` to compare engines.",
  ];
  for (const row of rows) {
    const p99 = row.latencyNs === undefined ? "" : `, p99 ${formatNanoseconds(row.latencyNs.p99)}`;
    const partial = row.invalid ? `, ${row.failure}` : row.partial ? ", partial" : "";
    lines.push(
      `  ${row.benchmark.padEnd(12)}${formatRate(row.opsPerSec).padStart(8)} ops/s${p99}${partial}`,
    );
  }
  return lines.join("\n");
}

/** Non-interactive output prints one progress line per this many cases. */
const CASES_PER_STEP = 10;

/** Shows the current case, so that the user sees where the suite hangs. */
class CaseProgress {
  readonly #display: ProgressDisplay;
  readonly #printsFailures: boolean;
  #cases = 0;
  #number = 0;

  constructor(display: ProgressDisplay, printsFailures: boolean) {
    this.#display = display;
    this.#printsFailures = printsFailures;
  }

  announce(title: string, cases: number): void {
    this.#cases = cases;
    this.#display.printLine(`${title}: ${cases} cases`);
  }

  /** Shows no progress fraction, since a few cases take most of the time. */
  begin(name: string): void {
    this.#number++;
    this.#display.showStatus(`${this.#count} ${name} ...`);
  }

  finish({ outcome, name }: SupervisedResult): void {
    if (outcome === "failed" && this.#printsFailures) {
      this.#display.printLine(`${this.#count} FAIL ${name}`);
    } else if (this.#number % CASES_PER_STEP === 0) this.#display.showStep(this.#count);
  }

  get #count(): string {
    return `[${this.#number}/${this.#cases}]`;
  }
}
