// The method of `engines`: compares several stores under the same workload and durability.

import { decodeRowHistogram } from "../../../reports/analysis/latencies.ts";
import type { Row } from "../../../reports/model/result.ts";
import { findDbBenchmark } from "../../../workloads/db-bench/benchmarks.ts";
import type { BenchmarkProgram } from "../../db-bench/program.ts";
import { getLatencyBuckets } from "../../measure/latency-buckets.ts";
import { limitByTime } from "../../plan/timed-runs.ts";
import { fitToTrace, withModelDraw } from "../../plan/trace-timing.ts";
import { hashCode } from "../../plan/user-modules.ts";
import type { Benchmark, Session } from "../../run/benchmark.ts";
import { checkColdCacheSupport } from "../../run/cold.ts";
import { dbBenchSuite } from "../../run/db-bench-suite.ts";
import { createExecutor, createRunExecutor } from "../../run/executor.ts";
import { isLimitedByTime } from "../../run/former-limits.ts";
import { openKeptStores, resolveDataFolder } from "../../run/kept-folder.ts";
import { checkMemoryLimits } from "../../run/memory-limits.ts";
import { checkResumableFolder, statFiles } from "../../run/resume.ts";
import { StartedServers } from "../../run/started-servers.ts";
import { getStoreAddressFlags } from "../../run/store-address.ts";
import { getSuiteTrace, listSuiteRuns, type SuiteSettings } from "../../run/suite.ts";
import { checkCores, warnIfTooFewCores } from "../../spec/engine-list.ts";
import type { Spec } from "../../spec/fields.ts";
import type { CommandSettings } from "../../spec/table.ts";
import { checkDataFolder } from "../../system/folders.ts";
import { UsageError } from "../../system/usage.ts";
import { loadWorkloadFiles } from "../../system/workload-file.ts";
import { describeConfig } from "./config.ts";
import { type Contender, loadContenders } from "./contenders.ts";
import { findNativeStores } from "./native-stores.ts";
import { describePlan } from "./plan-text.ts";
import { connectServedStores } from "./served-stores.ts";
import { ENGINES_FIELDS, parseSuiteRequest, type SuiteRequest, withTraceDefaults } from "./spec.ts";
import { compareEngines, planRounds } from "./trials.ts";
import { expandWorkloadFlag } from "./workload-flag.ts";

export interface EnginesOptions {
  /** The parent of the temporary folders for data. Default: the output folder, or `results`. */
  readonly dir?: string | undefined;
  /** The folder in which loaded stores are kept for reuse by later benchmarks. */
  readonly keep?: string | undefined;
}

export interface EnginesDetails {
  /**
   * Whether at least one store was skipped, and all skipped stores are optional and not installed.
   */
  readonly isAllAbsent: boolean;
}

export async function prepareEngines(
  given: Spec,
  options: EnginesOptions,
  session: Session,
): Promise<Benchmark<EnginesDetails>> {
  const spec = withTraceDefaults(expandWorkloadFlag(given, session));
  const request = parseSuiteRequest(spec);
  const { suite, common } = request;
  const isTimed = isLimitedByTime(request.part, common.benchmarks, session);
  await loadWorkloadFiles(common.benchmarks);
  const { part, asked, contenders, skipped, programs, served, dataParent } = await openStores(
    { ...request, isTimed },
    options,
    session,
  );
  const leftOut = skipped.map(({ engine, reason }) => `skipping engine ${engine}: ${reason}`);
  for (const line of leftOut) session.warn(line);
  const rounds = planRounds(suite, contenders, part.repeat);
  const engineRuns = asked.filter(({ engine }) => part.engine.some(({ name }) => name === engine));
  const recorded = ENGINES_FIELDS.record(spec, {
    targets: engineRuns.map(({ target }) => target),
    derived: { ...deriveDefaults(part), ...(isTimed && { operations: undefined }) },
  });
  const inputs = identifyInputs(asked, programs);
  return {
    dataParent,
    spec: recorded,
    engines: engineRuns,
    externalStores: [...programs, ...served],
    withCode: request.spec.withCode,
    plan: { runs: rounds.flat().flatMap(({ planned }) => planned), leftOut },
    journal: { spec: { ...recorded, inputs, ...(isTimed && { isTimed }) } },
    describe: (scheduler) => describePlan(rounds, scheduler),
    async measure(scheduler) {
      const comparison = { suite, contenders, rounds, dataParent };
      const { failed, rows, ...outcome } = await compareEngines(comparison, scheduler);
      if (outcome.partial && session.out !== undefined) {
        const isKept = rounds.flat().map(({ key }) => scheduler.isDone(key));
        session.warn(describeSavedTrials(isKept));
      }
      const stores = contenders.map(({ store }) => store);
      const allSkipped = [...skipped, ...failed];
      return {
        ...outcome,
        kind: "engines",
        title: `${suite.name}: ${listNames(part, contenders).join(", ")}`,
        seed: common.seed,
        config: describeConfig({ suite, asked, part }, stores),
        skipped: allSkipped,
        rows: (request.spec.histogram ? rows.map(addBuckets) : rows).map(addP9999),
        warnings: [...stores.flatMap(({ warnings }) => warnings ?? []), ...listWarnings(rows)],
        details: {
          isAllAbsent: allSkipped.length > 0 && allSkipped.every(({ isAbsent }) => isAbsent),
        },
      };
    },
  };
}

/**
 * Acquires the resources for the trials (except in a dry run), and determines which stores can take
 * part. In the return value, `part` holds the settings in the form of one part of an experiment
 * file, and `asked` has one entry per requested combination of store and settings.
 */
async function openStores(
  request: SuiteRequest & { readonly isTimed: boolean },
  options: EnginesOptions,
  session: Session,
) {
  const { spec, suite, clusters, common } = request;
  const { isDryRun, timer } = session;
  if (options.keep !== undefined) checkKeepOption(request);
  const { clients, cores = [1] } = request.part.load[0]!;
  const generators = checkCores(cores, Math.max(...clients), "--clients");
  await session.allowMemoryLimits(
    request.part.memory?.map((memoryBytes) => ({ memoryBytes })) ?? [],
  );
  const stores = isDryRun ? undefined : openKeptStores(session, options.keep);
  const dataParent = chooseDataParent(options, session);
  if (!isDryRun) checkResumableFolder(session.out);
  if (spec.cold) checkColdCacheSupport(dataParent);
  const native = findNativeStores(spec, request.part.engine);
  const part = isDryRun ? request.part : await startDatabase(request.part, dataParent, session);
  const execute = createExecutor(session, { dataParent, seed: common.seed, stores });
  const served = await connectServedStores(session, getStoreAddressFlags(part), { suite, execute });
  const externalStores = [...native.stores, ...served];
  const asked = listSuiteRuns(part, clusters, externalStores).map((counted) => {
    const hasWarmup = part.workload[0]!.warmup !== undefined;
    const run = request.isTimed ? limitByTime(counted, hasWarmup) : counted;
    if (spec.speed === undefined) return { ...withModelDraw(run), ...common };
    return { ...fitToTrace(run, getSuiteTrace(common.benchmarks, spec.trace!)), ...common };
  });
  if (!isDryRun) await checkMemoryLimits(asked, createRunExecutor(session, { dataParent }));
  warnIfTooFewCores(session, generators);
  const loaded = await loadContenders({
    suite,
    asked,
    others: externalStores,
    dataParent,
    execute,
    timer,
  });
  const skipped = [...loaded.skipped, ...native.skipped];
  const { contenders } = loaded;
  return { part, asked, contenders, skipped, programs: native.programs, served, dataParent };
}

/**
 * Throws UsageError if the first benchmark starts with an empty store, which leaves no loaded
 * records for `--keep` to save.
 */
function checkKeepOption({ suite, common: { benchmarks } }: SuiteRequest): void {
  if (suite !== dbBenchSuite || findDbBenchmark(benchmarks[0]!).store === "filled") return;
  const problem = `--keep reuses loaded records, but ${benchmarks[0]} starts with an empty store`;
  throw new UsageError(
    `${problem}; list another benchmark first in --benchmarks, or remove --keep`,
  );
}

function chooseDataParent({ dir, keep }: EnginesOptions, session: Session): string {
  if (keep !== undefined)
    return resolveDataFolder(session, { keep, ...(dir !== undefined && { dir }) });
  const usesOutputFolder = dir === undefined && session.out !== undefined;
  return checkDataFolder(session, usesOutputFolder ? "--out" : "--dir", dir ?? session.out);
}

/**
 * Starts the database if `--store` gives a kind of database instead of an address. Returns the
 * settings with the address filled in.
 */
async function startDatabase(
  part: CommandSettings,
  dataParent: string,
  session: Session,
): Promise<CommandSettings> {
  const [store] = part.store ?? [];
  if (store?.address === undefined) return part;
  const servers = new StartedServers(session, dataParent);
  session.defer(() => servers.close());
  const address = await servers.resolveAddress(store.address, part.durability[0]!);
  return { ...part, store: [{ ...store, address }] };
}

/** Returns the defaults that depend on other fields. */
function deriveDefaults({ workload: [workload] }: CommandSettings) {
  const { name: benchmarks, records, operations, value } = workload!;
  const counts = operations ?? records;
  return {
    benchmarks,
    value: value.map(String),
    ...(counts.length === 1 && { operations: counts.map(String) }),
  };
}

/**
 * Fingerprints the external inputs that the spec refers to, so that a resumed run detects changes
 * to them. The journal already does this for engine code and traces.
 */
function identifyInputs(asked: readonly SuiteSettings[], programs: readonly BenchmarkProgram[]) {
  return {
    adapters: hashCode(asked.filter(({ target }) => target === "store")),
    programs: programs.map(({ name, version }) => `${name} ${version}`),
    files: statFiles(programs.flatMap(({ argv }) => argv)),
  };
}

/**
 * Describes how much of an interrupted run can be resumed.
 *
 * @param isKept for each trial, whether it is saved in the journal
 */
function describeSavedTrials(isKept: readonly boolean[]): string {
  const kept = isKept.filter(Boolean).length;
  if (kept === 0) return "no store has finished all benchmarks, so there is nothing to resume";
  const trials = `${kept} of ${isKept.length} trials (all benchmarks on one store)`;
  const remainder =
    "the remaining trials restart from their first benchmark when the run is resumed";
  return `${trials} ${kept === 1 ? "is" : "are"} saved; ${remainder}`;
}

/** Lists engines by the names that the user gave, and other stores by the names in their rows. */
function listNames(part: CommandSettings, contenders: readonly Contender[]): string[] {
  const externalStores = contenders.filter(
    ({ store, isProgram }) => isProgram || store.cluster !== undefined,
  );
  return [
    ...new Set(
      [...part.engine, ...externalStores.map(({ store }) => store)].map(({ name }) => name),
    ),
  ];
}

/**
 * Extracts the warnings of external programs from the rows' notes. For rows restored from the
 * journal, the notes are the only record of these warnings.
 */
function listWarnings(rows: readonly Row[]): string[] {
  return rows.flatMap(({ engine, notes }) =>
    notes.filter((note) => note.startsWith(`${engine} warns: `)),
  );
}

/** With fewer operations, the 99.99th percentile is the maximum. */
const P9999_OPERATIONS_MIN = 10_000;

/** Adds p99.99 in open loop only, because a closed loop hides the stalls that it would show. */
function addP9999(row: Row): Row {
  if (row.loop.kind !== "open" || row.latencyNs === undefined) return row;
  const histogram = decodeRowHistogram(row, "response");
  if (histogram === undefined || histogram.totalCount < P9999_OPERATIONS_MIN) return row;
  return { ...row, latencyNs: { ...row.latencyNs, p9999: histogram.valueAtPercentile(99.99) } };
}

function addBuckets(row: Row): Row {
  const buckets = getLatencyBuckets(row);
  return buckets.length === 0 ? row : { ...row, latencyBuckets: buckets };
}
