// The method of `ycsb load` and `ycsb run`: measures one phase of YCSB on a store whose data is
// kept afterwards.

import assert from "node:assert";
import { findWrongWork } from "../../../../reports/analysis/validity.ts";
import { formatRoughly } from "../../../../reports/format.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { type CompressionRatios, measureCompression } from "../../../../workloads/compression.ts";
import { getWorkloadRequirements } from "../../../measure/workload-requirements.ts";
import type { EngineRun } from "../../../plan/engine-defaults.ts";
import { formatFactors } from "../../../plan/format-plan.ts";
import type { Benchmark, Session } from "../../../run/benchmark.ts";
import {
  buildCompressionConfig,
  formatCompressionLine,
  mergeConfigs,
} from "../../../run/config.ts";
import type { RunObserver } from "../../../run/run-observer.ts";
import { warnIfTooFewCores } from "../../../spec/engine-list.ts";
import { checkReportFolder } from "../../../system/folders.ts";
import type { YcsbPlan, YcsbRun } from "./plan.ts";
import { isServer, type PhaseName, YCSB_FIELDS } from "./spec.ts";
import { checkSupport, type OpenedRun, type StoreOptions, YcsbStores } from "./stores.ts";
import { estimateFixedMs, measureRuns } from "./trials.ts";

export interface YcsbOptions extends StoreOptions, Pick<RunObserver, "status"> {
  /** Called before the first run, with a label such as `hashlog workloada`. */
  readonly onBegin?: (label: string) => void;
}

export interface YcsbDetails {
  /** Warnings derived from the rows, one per line. */
  readonly findings: readonly string[];
}

/**
 * Opens the store and prepares the benchmark. An engine runs in this process, so the caller must
 * already be running under the plan's memory limit. Only a server that is started here gets its own
 * cgroup.
 */
export async function prepareYcsb(
  plan: YcsbPlan,
  options: YcsbOptions,
  session: Session,
): Promise<Benchmark<YcsbDetails>> {
  assert(
    !session.isDryRun,
    "ycsb does not support a dry run, because it must open the store to describe it",
  );
  const { phase, runs } = plan;
  checkReportFolder(session.out);
  if (plan.startsServer) await session.allowMemoryLimits([plan]);
  const stores = new YcsbStores(plan, options, session);
  const first = await stores.open(runs[0]);
  const { module, spec, workload } = first;
  if (!isServer(spec)) {
    for (const ycsbRun of runs)
      checkSupport(module, phase, ycsbRun.workload, ycsbRun.run.durability);
  }
  // Warnings are printed after all checks that may fail, so that a failure prints only one line.
  for (const warning of first.resolved.warnings) session.warn(warning);
  const cores = runs.map(({ run }) => run.cores ?? 1);
  warnIfTooFewCores(session, cores);
  const totalMs = estimateFixedMs(plan);
  return {
    dataParent: spec.dir ?? process.cwd(),
    diskUse: { reusesFolder: spec.dir !== undefined },
    spec: YCSB_FIELDS[phase].record(plan.spec, {
      targets: [first.run.target],
      replaced: recordProperties(first),
    }),
    engines: runs.map((ycsbRun) => describeEngine(ycsbRun, first)),
    withCode: spec.withCode,
    plan: { runs: runs.map(({ run }) => run), leftOut: [] },
    describe: async () => ({
      estimatedMs: 0,
      // A single run is not numbered.
      runs: runs.length > 1 ? runs.length : undefined,
      summary: totalMs === undefined ? [] : [`about ${formatRoughly(totalMs)} in total`],
      details: [],
    }),
    async measure(scheduler) {
      const benchmark = phase === "load" ? "load" : workload.name;
      const compression = measureCompression(workload);
      session.warn(formatCompressionLine(compression));
      options.onBegin?.(`${module.name} ${benchmark}`);
      const { status } = options;
      const { rows, opened, failure } = await measureRuns(plan, scheduler, {
        stores,
        first,
        status,
        session,
      });
      const isIncomplete = failure !== undefined || rows.length < runs.length;
      return {
        kind: "ycsb",
        title: `YCSB ${benchmark}: ${module.name}`,
        seed: workload.seed,
        config: describeConfig(phase, opened, compression),
        skipped: [],
        rows,
        partial: isIncomplete || rows.some(({ partial }) => partial),
        failure,
        details: { findings: listFindings(first, rows) },
      };
    },
  };
}

/** The nodes of a cluster in this process share the cache. */
function describeEngine({ run }: YcsbRun, first: OpenedRun): EngineRun {
  const nodes = first.module.cluster?.nodes ?? 1;
  return { ...run, engine: first.run.engine, cacheBytes: Math.floor(run.cacheBytes / nodes) };
}

/**
 * Records the resolved properties in place of the files and flags that they came from. Flags that
 * list several values are kept as given. `inForce` holds the effective value of each property, and
 * `p`, `P` and `l` are YCSB's flags of those names.
 */
function recordProperties({ resolved, factors }: YcsbRun) {
  const isList = { threadcount: "clients" in factors, target: "rate" in factors };
  const properties = Object.entries(resolved.inForce).filter(([name]) => {
    return !isList[name as keyof typeof isList];
  });
  return {
    p: properties.map((entry) => entry.join("=")),
    P: undefined,
    l: undefined,
    dir: undefined,
    ...(!isList.threadcount && { threads: undefined }),
    ...(!isList.target && { target: undefined }),
  };
}

function describeConfig(
  phase: PhaseName,
  runs: readonly OpenedRun[],
  compression: CompressionRatios,
): Record<string, unknown> {
  const { name, cluster } = runs[0]!.module;
  const { engine, engineSettings } = runs[0]!.run;
  const hasSettings = Object.keys(engineSettings).length > 0;
  return {
    phase,
    ...(hasSettings && { engineSettings: { [engine]: engineSettings } }),
    ...mergeConfigs(
      runs.map(({ run: { durability, cacheBytes } }) => ({ durability, cacheBytes })),
    ),
    properties: mergeConfigs(runs.map(({ resolved }) => resolved.inForce)),
    ...(cluster && { cluster: { [name]: cluster } }),
    compression: buildCompressionConfig(compression),
  };
}

function listFindings({ module, run, workload }: OpenedRun, rows: readonly Row[]): string[] {
  const findings: string[] = [];
  const operations = rows.flatMap(({ perOperation }) => perOperation);
  const missing = operations.reduce((sum, { returns }) => sum + (returns.NOT_FOUND ?? 0), 0);
  if (missing > 0) {
    const isExpiring = getWorkloadRequirements(workload).expireSeconds > 0;
    const why = isExpiring
      ? "the records of this workload expire"
      : "was the store loaded with the same properties?";
    findings.push(`${missing} operations found no record: ${why}`);
  }
  // The first notes of a row are fixed descriptions of the store and the workload, so they are
  // skipped.
  const fixedNotes = [module, run].flatMap(({ notes = [] }) => notes);
  for (const row of rows) {
    const { loop, notes, factors = {} } = row;
    const wrongWork = findWrongWork(row);
    if (wrongWork) findings.push(`${module.name}: ${wrongWork}`);
    const label = ["invalid", formatFactors(factors)].filter((text) => text !== "").join(", ");
    if (loop.kind === "open" && loop.invalid) findings.push(`${label}: ${loop.invalidReason}`);
    for (const note of notes.slice(fixedNotes.length)) findings.push(`${module.name}: ${note}`);
  }
  return findings;
}
