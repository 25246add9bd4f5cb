// The second part of `start`: our engines at each consistency level, on node processes. It is the
// first workload of the preset `levels`, with a limit on time instead of one on operations, so that
// a slow machine does not make a newcomer wait.

import type { Row } from "../../../reports/model/result.ts";
import { START_SECONDS } from "../../../reports/text/choice/start-advice.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import type { Session } from "../../run/benchmark.ts";
import type { Scheduler } from "../../run/scheduler.ts";
import { getPresetPath } from "../../spec/experiment-input.ts";
import type { FileSpec } from "../../spec/fields.ts";
import { YamlSource } from "../../spec/yaml-source.ts";
import { sumCentreCounts } from "../../stores/cluster/measured-cluster.ts";
import { readInput } from "../../system/input/input-file.ts";
import { parseQuestions } from "../quorum/questions.ts";
import { planSurvey } from "../quorum/search/search.ts";
import { completeSpec, QUORUM_FIELDS } from "../quorum/spec.ts";
import { measureSweep } from "../quorum/sweep.ts";

/** The times of a `start` of the default length. A longer one does not lengthen them. */
const LEVEL_SECONDS = 2;
const WARMUP_SECONDS = 3;
/** This leaves the three rounds that a comparison needs. */
const SCALE_MIN = 0.08;

/** @param seconds the time that `start` has for its engines */
export async function planGrid(seconds: number): Promise<PlannedRun[]> {
  const { data } = new YamlSource(readInput(getPresetPath("levels")), "failsafe");
  const { quorum } = data as { readonly quorum: FileSpec };
  const spec = QUORUM_FIELDS.parse({ ...quorum, workload: quorum.workload![0] });
  const scale = Math.max(SCALE_MIN, Math.min(1, seconds / START_SECONDS));
  const times = { seconds: scale * LEVEL_SECONDS, warmupSeconds: scale * WARMUP_SECONDS };
  const runs: PlannedRun[] = [];
  for (const question of await parseQuestions(completeSpec(spec))) {
    for (const quorum of (await planSurvey(question)).quorums) {
      const run = question.planRun(quorum);
      const workload = { ...run.workload, operations: 0, ...times };
      runs.push({ ...run, index: runs.length, workload });
    }
  }
  return runs;
}

/** A failure does not end `start`, whose other parts need no node processes. */
export async function measureGrid(
  runs: readonly PlannedRun[],
  scheduler: Scheduler,
  session: Session,
  dataParent: string,
): Promise<{ readonly rows: readonly Row[]; readonly warnings: readonly string[] }> {
  const { rows, failure } = await measureSweep(runs, scheduler, session, {
    dataParent,
    stage: "levels",
  });
  // The engines have a workload of the same name, with which these rows must not be compared.
  const named = rows.flat().map((row) => {
    const benchmark = `${row.benchmark} on ${sumCentreCounts(runs[0]!.cluster!.nodes)} nodes`;
    return { ...row, benchmark, plainBenchmark: row.benchmark };
  });
  if (failure === undefined || session.signal.aborted) return { rows: named, warnings: [] };
  const reason = failure instanceof Error ? failure.message : String(failure);
  const what = named.length === 0 ? "were not measured" : "were not measured for every engine";
  const warning = `the consistency levels ${what}: ${reason}`;
  session.warn(warning);
  return { rows: named, warnings: [warning] };
}
