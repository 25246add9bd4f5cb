// Implements `--explain`: after the measurement, one trial of each configuration runs again under a
// profiler. Invariants:
//
//  I1. A profiled run is never a row, an event of type `row`, or an entry of the journal.
//  I2. A profiled run uses a temporary store, so it cannot change a store that the user keeps.
//  I3. A profiled run that fails costs only its explanation.
//
// The profiler starts before the warm-up, and its samples are cut to the measured part. Starting it
// later would pause the thread, and so cause the slowest operation itself. Node's `--cpu-prof`
// cannot leave out the load and the warm-up, and writes nothing when a worker is killed.

import fs from "node:fs";
import path from "node:path";
import { ioError } from "../../../engines/errors.ts";
import { saveDerivedFile } from "../../../engines/storage/save-file.ts";
import { formatCountWithNoun } from "../../../reports/format.ts";
import type { Explanation } from "../../../reports/model/explanation.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import type { Redact } from "../../../reports/redaction/redactor.ts";
import { parseResult } from "../../../reports/stored/read.ts";
import { createSettingDescriber } from "../../../reports/stored/store-keys.ts";
import type { RunProgress } from "../../measure/progress.ts";
import type { ExplainOptions, PlannedRun, PlannedTrial } from "../../plan/planned-run.ts";
import type { Session } from "../../run/benchmark.ts";
import type { MeasuredTrial } from "../../run/context.ts";
import { createExecutor } from "../../run/executor.ts";
import { toFailure } from "../../run/failure.ts";
import type { ExtraTrials, Findings } from "../../run/lifecycle.ts";
import { emitPhases } from "../../run/phase-events.ts";
import { readGateOrder } from "../../system/gate-link.ts";
import type { TargetKind } from "../../targets.ts";
import type { RunFindings } from "./run-explainer.ts";

type ProfileOptions = ExplainOptions & { readonly dataParent: string };

/** A configuration to explain, and the run that first measured it. */
interface Subject {
  readonly names: Pick<Explanation, "row" | "label" | "engine" | "benchmark">;
  readonly origin?: { readonly measured: MeasuredTrial; readonly index: number };
  findings?: RunFindings;
  /** Why there are no findings. */
  problem?: string | undefined;
}

const UNPROFILED_TARGETS: Partial<Record<TargetKind | (string & {}), string>> = {
  sim: "virtual time has no CPU time to profile; use --target process or processes",
  computed: "its values are computed without a store",
  remote: "ringbench can profile only the nodes that it starts; use --target processes",
  store: "ringbench cannot profile another database",
};
const NOT_MEASURED_HERE =
  "another program or an earlier command measured it; a new --out measures it again";
const FILE_NAME_LENGTH_MAX = 100;
const SECONDS_MIN = 1;

export function createExtraTrials(explain: ExplainOptions): ExtraTrials {
  const trials: MeasuredTrial[] = [];
  return {
    onTrial: (trial) => void trials.push(trial),
    async run(findings, session, dataParent) {
      const subjects = listSubjects(findings.result, trials);
      await profileSubjects(subjects, session, { ...explain, dataParent });
      return addExplanations(findings, subjects, session.out);
    },
  };
}

async function profileSubjects(
  subjects: readonly Subject[],
  session: Session,
  options: ProfileOptions,
): Promise<void> {
  const pending = subjects.filter(({ problem }) => problem === undefined);
  if (pending.length > 0) {
    const count = formatCountWithNoun(pending.length, "extra run");
    session.emit({ type: "info", message: `profiling ${count}, which no verdict includes` });
  }
  for (const [measured, group] of Map.groupBy(pending, ({ origin }) => origin!.measured)) {
    let problem = "the command was interrupted";
    try {
      if (!session.signal.aborted) await profileTrial(measured, group, session, options);
    } catch (error) {
      if (!session.signal.aborted) problem = `its extra run failed (${toFailure(error).line})`;
    }
    for (const subject of group) subject.problem = problem;
  }
}

/** Also writes the profiles to `out`, before the report, which links only those that exist. */
function addExplanations(
  { result, unredacted, redact }: Findings,
  subjects: readonly Subject[],
  out: string | undefined,
): Findings {
  const files = new Map<string, string>();
  const linked = out === undefined ? undefined : files;
  const earlier = subjects.some(isRestored) ? readEarlierExplanations(out) : [];
  const explanations = subjects.map((subject) => {
    const kept = isRestored(subject) && earlier.find(({ label }) => label === subject.names.label);
    return kept ? { ...kept, ...subject.names } : toExplanation(subject, linked);
  });
  return {
    // A gate needs the full paths to match the functions of two versions, and redacts them itself.
    result: { ...result, explanations: readGateOrder() ? explanations : redact(explanations) },
    unredacted: { ...unredacted, explanations },
    redact,
    failures: out === undefined ? [] : saveProfiles(out, files, redact),
  };
}

/** Returns its error, if any, because a failure to write the profiles must not cost the report. */
function saveProfiles(out: string, files: ReadonlyMap<string, string>, redact: Redact): unknown[] {
  try {
    for (const [name, text] of files) {
      const file = path.join(out, name);
      fs.mkdirSync(path.dirname(file), { recursive: true });
      saveDerivedFile(file, redact(text));
    }
    return [];
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined) return [error];
    return [ioError(error, `cannot write the profiles to --out ${out}`)];
  }
}

function isRestored({ problem }: Subject): boolean {
  return problem === NOT_MEASURED_HERE;
}

/** Returns the findings of the resumed command, whose result is about to be replaced. */
function readEarlierExplanations(out: string | undefined): Explanation[] {
  const file = out && path.join(out, "result.json");
  if (!file || !fs.existsSync(file)) return [];
  try {
    const { explanations = [] } = parseResult(fs.readFileSync(file, "utf8"));
    return explanations.filter(({ operations }) => operations > 0);
  } catch {
    // A damaged result must not cost the new one (I3).
    return [];
  }
}

/** Returns one subject for each set of repeats, in the order of the rows. */
function listSubjects(result: Result, trials: readonly MeasuredTrial[]): Subject[] {
  // Methods rename and copy rows, but the copies share their nested objects with the original.
  const identify = (row: Row): object => row.warmup;
  const origins = new Map(
    trials.flatMap((measured) => {
      return measured.rows.map((row, index) => [identify(row), { measured, index }] as const);
    }),
  );
  const describe = createSettingDescriber([result]);
  const repeats = Map.groupBy(result.rows, (row) => {
    const { setting, conditions } = describe(row);
    return [`${setting} ${row.benchmark}`, conditions].filter((part) => part !== "").join(", ");
  });
  return [...repeats].map(([label, rows]) => {
    const [first] = rows as [Row];
    const { engine, benchmark } = first;
    const names = { row: result.rows.indexOf(first), label, engine, benchmark };
    const usable = rows.filter(({ failure }) => failure === undefined);
    const origin = usable.map((row) => origins.get(identify(row))).find(Boolean);
    // Some methods remove the target from their rows, so the planned run takes precedence.
    const target = origin?.measured.trial.runs[0]?.target ?? first.target ?? "engine";
    const missing = usable.length === 0 ? "its measured runs failed" : NOT_MEASURED_HERE;
    const problem = UNPROFILED_TARGETS[target] ?? (origin === undefined ? missing : undefined);
    return { names, ...(origin && { origin }), problem };
  });
}

async function profileTrial(
  { trial, source }: MeasuredTrial,
  subjects: readonly Subject[],
  { onTrial: _, ...session }: Session,
  { dataParent, hasInlining }: ProfileOptions,
): Promise<void> {
  const byIndex = new Map(subjects.map((subject) => [subject.origin!.index, subject]));
  // Earlier runs of the trial shape the store, so they are repeated even without a subject.
  const runs = trial.runs
    .slice(0, Math.max(...byIndex.keys()) + 1)
    .map((run): PlannedRun => ({ ...lengthen(run), explain: { hasInlining } }));
  const profiled: PlannedTrial = {
    runs,
    ...(trial.rehearsal && { rehearsal: trial.rehearsal }),
    ...(trial.isAgeing && { isAgeing: true }),
    // A profile covers one setting, so settings that shared a cluster get one each.
    ...(trial.rounds !== undefined && { loadsEachRun: true }),
  };
  const { signal, emit } = session;
  const progress = labelPhases(emitPhases(emit));
  let findings: RunFindings | undefined;
  const rows = createExecutor(session, { dataParent, source })(profiled, {
    signal,
    progress,
    onFindings: (found) => {
      findings = found as RunFindings;
    },
  });
  try {
    let index = 0;
    for await (const row of rows) {
      const subject = byIndex.get(index++);
      if (row.failure !== undefined && row.invalid === undefined) throw new Error(row.failure);
      if (subject !== undefined && findings !== undefined && !signal.aborted) {
        subject.findings = findings;
      }
      findings = undefined;
    }
  } finally {
    progress.end(undefined);
  }
}

/** The trials of `start` and `choose` can be too short for a profile. */
function lengthen(run: PlannedRun): PlannedRun {
  const { operations, seconds = SECONDS_MIN } = run.workload;
  if (operations > 0 || seconds >= SECONDS_MIN) return run;
  return { ...run, workload: { ...run.workload, seconds: SECONDS_MIN } };
}

/** Presents the phases as unmeasured and without rows, so that nobody takes them for results. */
function labelPhases(progress: RunProgress): RunProgress {
  return {
    ...progress,
    begin: (label) => progress.begin(`profile of ${label}`, false),
    end: () => progress.end(undefined),
  };
}

/** @param files receives the profiles; undefined if no report is written */
function toExplanation(
  { names, findings, problem }: Subject,
  files: Map<string, string> | undefined,
): Explanation {
  if (findings === undefined) {
    const notes = [`It was not profiled, because ${problem}.`];
    return { ...names, operations: 0, elapsedNs: 0, counters: {}, notes };
  }
  const { explanation } = findings;
  if (files === undefined || explanation.profile === undefined) return { ...names, ...explanation };
  const threads = explanation.profile.threads.map((thread) => {
    const text = findings.files.find((each) => each.thread === thread.name)?.text;
    if (text === undefined) return thread;
    const name = `${names.label} ${thread.name}`.replace(/[^A-Za-z0-9._]+/g, "-");
    // The number keeps the names unique, whatever was replaced or cut off.
    const file = `profiles/${files.size + 1}-${name.slice(-FILE_NAME_LENGTH_MAX)}.cpuprofile`;
    files.set(file, text);
    return { ...thread, file };
  });
  return { ...names, ...explanation, profile: { ...explanation.profile, threads } };
}
