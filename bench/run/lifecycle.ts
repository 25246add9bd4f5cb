// The steps of every benchmark, shared by the command line and the library. A "method" is a kind of
// benchmark, such as `engines` or `ycsb`, and its spec is the user's settings for it.
//
//  1. The method validates its spec and plans the benchmark. A dry run ends here.
//  2. The environment is captured, and the journal of an interrupted benchmark is read.
//  3. The method measures by submitting its trials to the scheduler.
//  4. The rows are assembled into a result, which records the spec. If the benchmark reproduces an
//     earlier result (`repeats` is the ID of that result), the two are compared. Then
//     the result is redacted.
//  5. An add-on may run extra trials, such as those of `--explain`.
//  6. The report is written, and all resources that the method acquired are released.

import os from "node:os";
import path from "node:path";
import { nodeFileSystem, wallClockMs } from "../../engines/storage/machine.ts";
import { getResultAddress } from "../../reports/analysis/address.ts";
import type { Result } from "../../reports/model/result.ts";
import {
  describeWithheldCode,
  type Redact,
  redactResult,
} from "../../reports/redaction/redactor.ts";
import { findHook } from "../addon-hooks.ts";
import { captureEnvironment } from "../doctor/environment.ts";
import { describeVersions, provideEngines } from "../drivers/provide.ts";
import { makeResult, type ResultInputs } from "../measure/result.ts";
import { collectEngineDefaults } from "../plan/engine-defaults.ts";
import { checkFittedCode } from "../plan/fitted-code.ts";
import { listLatencyInputs, listTraces } from "../plan/user-code.ts";
import { collectModules, hashTraces } from "../plan/user-modules.ts";
import { warnOfTinyCache } from "../spec/numbers.ts";
import { readGateOrder } from "../system/gate-link.ts";
import { holdPipedTraces } from "../system/input/piped-traces.ts";
import { guardOutputs } from "../system/output/outputs.ts";
import { BENCHMARK_ENTRIES, JOURNAL_ENTRIES } from "../system/output/report-entries.ts";
import { refusePlaceholders } from "../system/placeholders.ts";
import { excludeCurrentChildren } from "../system/process/process-tree.ts";
import { createLocalRedactor, createSecretHider, shareResult } from "../system/redaction.ts";
import { UsageError } from "../system/usage.ts";
import type {
  Benchmark,
  Measurement,
  Method,
  PlanDescription,
  Provenance,
  Session,
} from "./benchmark.ts";
import { checkClientsFit } from "./client-memory.ts";
import type { BenchContext } from "./context.ts";
import { checkRealRun } from "./dry-run.ts";
import { createRunExecutor } from "./executor.ts";
import type { JournalSession } from "./journal/journal-entry.ts";
import { refuseOutdatedJournal } from "./journal/outdated-journal.ts";
import { listUnplannedRuns, Resume } from "./journal/resume.ts";
import { checkJournalVersions } from "./journal/store-versions.ts";
import { Scheduler, type SchedulerOptions } from "./scheduler.ts";
import { computeCapacityBytes, computeDiskCapacityBytes } from "./stores/capacity.ts";
import { checkDataFits } from "./stores/disk-space.ts";

export interface Outcome<Details> {
  /** Redacted, so that it can be shared. */
  readonly result: Result;
  /** The same result with its secrets and paths, for commands that are to run on this machine. */
  readonly unredacted: Result;
  /** Redacts a document from `details` with the placeholders of the result. */
  readonly redact: Redact;
  readonly details: Details;
  readonly isInterrupted: boolean;
  /**
   * Errors that occurred late enough for the result to be kept, in order. The first is the root
   * cause.
   */
  readonly failures: readonly unknown[];
  /** The path of the report's page, if one was written. */
  readonly reportFile?: string;
  /** Whether running the same benchmark with the same output directory would resume this one. */
  readonly canResume: boolean;
}

/** The part of an outcome that extra trials can add to. */
export type Findings = Pick<Outcome<unknown>, "result" | "unredacted" | "redact" | "failures">;

/** Trials that follow the measurement, and never change its rows. */
export interface ExtraTrials extends Pick<Session, "onTrial"> {
  /** Is called unless the benchmark has failed or was interrupted. */
  run(findings: Findings, session: Session, dataParent: string): Promise<Findings>;
}

/** Rejects if the spec is invalid, or if an error occurs before anything is measured. */
export async function runBenchmark<Details>(
  method: Method<Details>,
  context: BenchContext,
  extra?: ExtraTrials,
): Promise<Outcome<Details>> {
  await removeEarlierVerdicts(context.out);
  const resources = new AsyncDisposableStack();
  const failure = new AbortController();
  const session = { ...createSession(context, resources, false, failure), onTrial: extra?.onTrial };
  let outcome: Outcome<Details>;
  try {
    outcome = await measure(await prepare(method, session), session, context, extra);
    if (failure.signal.aborted) {
      const failures = new Set([failure.signal.reason, ...outcome.failures]);
      outcome = { ...outcome, failures: [...failures] };
    }
  } catch (error) {
    // Ignore cleanup errors, which would hide the original error.
    await resources.disposeAsync().catch(() => {});
    throw failure.signal.reason ?? error;
  }
  try {
    await resources.disposeAsync();
    return outcome;
  } catch (error) {
    return { ...outcome, failures: [...outcome.failures, error] };
  }
}

/** If a benchmark is refused or killed, CI must not show the verdicts of an earlier one. */
export async function removeEarlierVerdicts(out: string | undefined): Promise<void> {
  if (out === undefined || !nodeFileSystem.existsSync(path.join(out, "claims.xml"))) return;
  const { removeClaimFiles } = await import("../../reports/files/write.ts");
  removeClaimFiles(out);
}

/**
 * Plans a benchmark and passes the plan to `use`. Nothing runs, except that `describe` may probe
 * the engines briefly.
 */
export async function planBenchmark<T>(
  method: Method<unknown>,
  context: BenchContext,
  use: (plan: Benchmark<unknown>["plan"], describe: () => Promise<PlanDescription>) => Promise<T>,
): Promise<T> {
  const resources = new AsyncDisposableStack();
  const session = createSession(context, resources, true);
  try {
    const benchmark = await prepare(method, session);
    return await use(benchmark.plan, () => benchmark.describe(createScheduler(benchmark, session)));
  } finally {
    await resources.disposeAsync();
  }
}

/** Plans a benchmark, and makes the checks that all methods share. */
async function prepare<Details>(
  method: Method<Details>,
  session: Session,
): Promise<Benchmark<Details>> {
  const benchmark = await method(session);
  const { out } = session;
  refusePlaceholders({ spec: benchmark.spec });
  if (out !== undefined) await checkRealRun(session, () => guardReportFolder(out, benchmark));
  const { plan, dataParent, diskUse } = benchmark;
  checkFittedCode(plan.runs);
  await checkRealRun(session, async () => {
    checkClientsFit(plan.runs);
    if (diskUse === false) return;
    await checkDataFits(listUnplannedRuns(plan.runs, out), dataParent, session.signal, diskUse);
  });
  const cacheSizes = new Set(plan.runs.map(({ cacheBytes }) => cacheBytes));
  for (const cacheBytes of cacheSizes) warnOfTinyCache(session, cacheBytes);
  return benchmark;
}

function createSession(
  context: BenchContext,
  resources: AsyncDisposableStack,
  isDryRun: boolean,
  failure = new AbortController(),
): Session {
  resources.use(holdPipedTraces());
  excludeCurrentChildren();
  const warn = (message: string) => context.emit({ type: "warning", message });
  return {
    ...context,
    signal: AbortSignal.any([context.signal, failure.signal]),
    fail: (error) => failure.abort(error),
    isDryRun,
    warn,
    provideEngines: async (engines) => {
      const hasBuilt = await provideEngines(engines, { ...context, warn, isDryRun });
      if (hasBuilt) context.onBuildEnd?.();
      const versions = isDryRun ? undefined : await describeVersions(engines);
      if (versions !== undefined) warn(versions);
      return hasBuilt;
    },
    defer: (release) => resources.defer(release),
    allowMemoryLimits: async (runs) => {
      const hasLimit = runs.some(({ memoryBytes }) => memoryBytes !== undefined);
      if (!hasLimit) return;
      await checkRealRun({ isDryRun, warn }, () => context.allowMemoryLimits(isDryRun));
    },
  };
}

/** An engine that hangs must not delay the estimate for long. */
const PROBE_MS_MAX = 5000;

function createScheduler(
  { dataParent, spec, engines }: Benchmark<unknown>,
  session: Session,
  recording?: Pick<SchedulerOptions, "environment" | "journal" | "onState">,
): Scheduler {
  const { clock, signal } = session;
  // The label of a run has its settings, and the progress ends up in the logs of CI.
  const hide = createSecretHider({ spec, engines });
  const emit: Session["emit"] = (event) =>
    session.emit(event.type === "phase-start" ? hide(event) : event);
  const probing = { dataParent, limitMs: PROBE_MS_MAX };
  return new Scheduler({
    ...recording,
    clock,
    signal,
    emit,
    // A gate shows no estimate of its runs, and would pay for the probes in each of them.
    probe: readGateOrder() ? undefined : createRunExecutor(session, probing),
    parallelSimulations: os.availableParallelism(),
    findCapacityBytes: () => computeCapacityBytes(dataParent),
    findDiskCapacityBytes: () => computeDiskCapacityBytes(dataParent),
  });
}

async function measure<Details>(
  benchmark: Benchmark<Details>,
  session: Session,
  context: BenchContext,
  extra: ExtraTrials | undefined,
): Promise<Outcome<Details>> {
  const { out, earlier, signal, emit, onState } = context;
  const startedAtMs = wallClockMs();
  const environment = captureEnvironment(benchmark.dataParent);
  const repeats = earlier && getResultAddress(earlier);
  const origin: JournalSession = {
    startedAt: new Date(startedAtMs).toISOString(),
    environment,
    repeats,
    machine: benchmark.journal?.machine,
  };
  // The files are read now, since the user may edit them while the benchmark runs.
  const inputs = collectInputs(benchmark, earlier);
  const labels = { argv: context.argv, repeats, ...inputs };
  const resume = await openOutputFolder(benchmark, session, origin, labels);
  const journal = resume?.journal;
  const scheduler = createScheduler(benchmark, session, { environment, journal, onState });

  const { summary, runs, estimatedMs, reviewEstimate } = await benchmark.describe(scheduler);
  const hide = createSecretHider({ spec: benchmark.spec, engines: benchmark.engines });
  for (const message of hide(summary)) emit({ type: "info", message });
  emit({ type: "plan", ...(runs !== undefined && { runCount: runs }) });
  scheduler.begin(estimatedMs, reviewEstimate);
  const measurement = await benchmark.measure(scheduler);

  const assembled = await assembleResult(benchmark, measurement, session, {
    ...labels,
    stages: scheduler.listStages(),
    ...(measurement.provenance ??
      resume?.computeProvenance(scheduler.rows) ?? { startedAtMs, environment }),
  });
  const redact = createLocalRedactor(assembled);
  const measured = redactResult(assembled, redact);
  const withheld = describeWithheldCode(assembled, measured);
  if (withheld !== undefined) session.warn(withheld);
  const { details, failure } = measurement;
  let findings: Findings = { result: measured, unredacted: assembled, redact, failures: [] };
  if (failure !== undefined) findings = { ...findings, failures: [failure] };
  else if (extra !== undefined && !session.signal.aborted)
    findings = await extra.run(findings, session, benchmark.dataParent);
  const { result, failures } = findings;
  const isInterrupted = signal.aborted;
  const canResume = result.partial && result.rows.length > 0 && resume?.isWorthResuming === true;
  const outcome = { ...findings, details, isInterrupted, canResume };
  // Do not save a result without rows: it would only block the directory for the next attempt.
  const isEmpty =
    result.rows.length === 0 && (result.partial || isInterrupted || failures.length > 0);
  if (out === undefined || isEmpty || benchmark.omitsReport) return outcome;
  try {
    const { saveReport } = await import("./save-report.ts");
    const reportFile = await saveReport(out, result);
    if (!result.partial) resume?.finish();
    return { ...outcome, reportFile };
  } catch (error) {
    return { ...outcome, failures: [...failures, error] };
  }
}

/** Throws UsageError if a repeat would replay other traffic than its original. */
function collectInputs({ engines, plan, withCode }: Benchmark<unknown>, earlier?: Result) {
  const modules = collectModules(engines, withCode === true);
  const traces = hashTraces(plan.runs);
  const changed = earlier?.traces?.find(({ path, sha256 }) => {
    return traces.some((each) => each.path === path && each.sha256 !== sha256);
  });
  if (changed !== undefined) {
    const fix = "restore that trace, or measure the new one with the original command";
    throw new UsageError(`${changed.path} has changed since the result was measured; ${fix}`);
  }
  return { ...(modules.length > 0 && { modules }), ...(traces.length > 0 && { traces }) };
}

/** The library has no command line that was checked, and only the plan names all inputs. */
function guardReportFolder(dir: string, { journal, plan: { runs } }: Benchmark<unknown>): void {
  const entries = [...BENCHMARK_ENTRIES, ...(journal === undefined ? [] : JOURNAL_ENTRIES)];
  const inputs = new Set([...listTraces(runs), ...runs.flatMap(listLatencyInputs)]);
  guardOutputs([{ label: "--out", dir, entries }], [...inputs]);
}

type ResultLabels = Pick<ResultInputs, "argv" | "repeats" | "modules" | "traces" | "stages">;

/**
 * Returns undefined, or rejects, as `Resume.open` does. Also rejects for an outdated journal, for
 * an upgraded store, and for rows from another machine or other code.
 */
async function openOutputFolder(
  benchmark: Benchmark<unknown>,
  session: Session,
  origin: JournalSession,
  labels: ResultLabels,
): Promise<Resume | undefined> {
  if (benchmark.journal !== undefined && session.out !== undefined)
    await refuseOutdatedJournal(session.out, origin.environment);
  const resume = Resume.open(benchmark, session, origin);
  if (resume === undefined) return undefined;
  let conflict = resume.findConflict(benchmark.journal!);
  if (conflict === undefined) {
    await checkJournalVersions(resume.journal, benchmark, session);
    // A journal that seemed finished has runs to do if rows were discarded.
    conflict = resume.findConflict(benchmark.journal!);
  } else if (resume.hasUnsavedRows()) {
    await saveJournalRows(benchmark, session, resume, labels);
    conflict += `. The finished runs were saved in ${path.join(session.out!, "result.json")}`;
  }
  if (conflict !== undefined) throw new UsageError(conflict);
  return resume;
}

/** Writes the report that an interrupt would have left. Nothing is measured. */
async function saveJournalRows(
  benchmark: Benchmark<unknown>,
  session: Session,
  resume: Resume,
  labels: ResultLabels,
): Promise<void> {
  const stopped = { ...session, signal: AbortSignal.abort(), emit: () => {} };
  const scheduler = createScheduler(benchmark, stopped, { journal: resume.journal });
  const measurement = await benchmark.measure(scheduler);
  const provenance = { ...labels, ...resume.computeProvenance(scheduler.rows)! };
  // The engines' defaults are left out, because those of this code may not be those of the rows.
  const described = { ...benchmark, engines: [] };
  const result = await assembleResult(described, measurement, session, provenance);
  const { saveReport } = await import("./save-report.ts");
  await saveReport(session.out!, shareResult(result));
}

async function assembleResult(
  { spec, engines }: Benchmark<unknown>,
  measurement: Measurement<unknown>,
  session: Session,
  provenance: Provenance & ResultLabels,
): Promise<Result> {
  const { environment } = provenance;
  const warnings = new Set([...environment.warnings, ...(measurement.warnings ?? [])]);
  const { earlier, warn } = session;
  const reader = earlier && (await findHook("resultReader"));
  const repeated =
    earlier && reader?.compareRerun(earlier, { ...measurement, ...provenance }, warn);
  const claims = [...(measurement.claims ?? []), ...(repeated?.claims ?? [])];
  return makeResult({
    ...measurement,
    // After an interrupted build the plan may be empty, and so seem complete.
    ...(session.signal.aborted && measurement.rows.length === 0 && { partial: true }),
    ...provenance,
    environment: { ...environment, warnings: [...warnings] },
    experiment: spec,
    engineDefaults: await collectEngineDefaults(engines),
    claims: claims.length > 0 ? claims : undefined,
    agreement: repeated?.agreement,
  });
}
