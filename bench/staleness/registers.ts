// Checks whether the recorded history is linearizable, treating each record as a register.

import { checkLinearizability } from "../../cluster/checking/linearizability.ts";
import { findMinimalViolation } from "../../cluster/checking/shortest.ts";
import type { Linearizable } from "../../reports/model/result.ts";
import type { HistoryLog } from "./history-log.ts";

/**
 * The maximum number of states to search per record. Only records that are also deleted require a
 * search.
 */
const STATES_MAX = 200_000;

export function checkRegisterHistory({ events }: Pick<HistoryLog, "events">): Linearizable {
  const options = { model: "register", statesMax: STATES_MAX } as const;
  const { linearizable, operations, violations } = checkLinearizability(events, options);
  const [firstViolation] = violations;
  const keys = new Set(events.map(({ key }) => key)).size;
  const verdict = { verdict: linearizable, operations, keys };
  if (firstViolation === undefined) return verdict;
  const example = findMinimalViolation(events.filter(({ key }) => key === firstViolation.key));
  return { ...verdict, example: example.map(describeOperation) };
}

function describeOperation({
  invoke,
  completion,
}: ReturnType<typeof findMinimalViolation>[number]): string {
  const { f, key, value, process, time } = invoke;
  const seconds = (ns: number) => `${(ns / 1e9).toFixed(6)} s`;
  const end = completion?.type === "ok" ? seconds(completion.time) : "no response";
  const actions = {
    get: `reads ${completion?.value ?? "nothing"} from ${key}`,
    put: `writes ${value} to ${key}`,
    delete: `deletes ${key}`,
    cas: `changes ${key}`,
  };
  return `${seconds(time)} to ${end}: client ${process} ${actions[f]}`;
}
