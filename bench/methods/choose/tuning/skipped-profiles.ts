// Finds the tuning profiles that cannot help a workload, from what the profiles declare. Each
// further candidate takes time from the others, and may displace a real gain by chance.

import type { EngineProfile } from "../../../../engines/engine.ts";
import { formatBytes, joinWithConjunction } from "../../../../reports/format.ts";
import type { SkippedProfile } from "../../../../reports/model/commands/choose.ts";
import { OperationKind } from "../../../../workloads/workload.ts";
import { hasWorkloadFile } from "../../../system/input/workload-file.ts";
import type { Question } from "../questions/questions.ts";
import { createSample } from "../questions/workload.ts";

/** The calls that a workload may make. An unknown one counts as possible. */
interface Demands extends Readonly<Record<NonNullable<EngineProfile["helps"]>, boolean>> {
  readonly valueBytesMax: number;
}

/** Returns a function that gives the reason to skip a profile, or undefined if it may help. */
export function createSkipRule(question: Question): (profile: EngineProfile) => string | undefined {
  const demands = readDemands(question);
  // Settings for operations that never occur still change the size of a store and of its memory.
  const limitsSize = question.requirements.some(({ growsWithData }) => growsWithData);
  return ({ helps, valueBytesMin = 0 }) => {
    if (demands.valueBytesMax < valueBytesMin)
      return `no value of ${formatBytes(valueBytesMin)} or more`;
    return helps === undefined || demands[helps] || limitsSize ? undefined : `no ${helps}`;
  };
}

function readDemands(question: Question): Demands {
  const writes = question.traffic.isWriting;
  if (hasWorkloadFile(question)) {
    return { writes, reads: true, gets: true, valueBytesMax: Number.POSITIVE_INFINITY };
  }
  const { kinds, valueBytesMax } = readOperations(question);
  const gets = kinds.includes(OperationKind.read) || kinds.includes(OperationKind.readModifyWrite);
  return { writes, reads: gets || kinds.includes(OperationKind.scan), gets, valueBytesMax };
}

function readOperations({ workload, run, validator }: Question) {
  if (workload.trace === undefined) {
    const { kinds, recordBytesMax, fieldCount } = createSample(workload, run.load.clients);
    // An update of one field reads its record first.
    const readsToUpdate = fieldCount > 1 && kinds.includes(OperationKind.update);
    const all = readsToUpdate ? [...kinds, OperationKind.read] : kinds;
    return { kinds: all, valueBytesMax: recordBytesMax };
  }
  const { kinds, largestValue } = validator.traces.open(workload.trace, workload.draw);
  // Values whose size the trace does not show have that of `--value`.
  return { kinds, valueBytesMax: Math.max(largestValue.bytes, workload.valueBytes) };
}

/** Returns a sentence for each reason. */
export function describeSkippedProfiles(skipped: readonly SkippedProfile[] = []): string[] {
  return [...Map.groupBy(skipped, ({ reason }) => reason)].map(([reason, profiles]) => {
    const lists = [...Map.groupBy(profiles, ({ engine }) => engine)].map(([engine, own]) => {
      return `${joinWithConjunction(own.map(({ name }) => name))} of ${engine}`;
    });
    return `Skipped, as the workload has ${reason}: ${lists.join("; ")}.`;
  });
}
