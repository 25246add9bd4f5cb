// Writes and recognises the settings and conditions of a gate's runs. Baselines and histories store
// them only as texts, so their wording must not change.

import { isClusterOrServer } from "./conditions.ts";
import { WITH_COST_PROFILE } from "./model-conditions.ts";

export const TRACE_SETTING = "trace content";

/** Follows the hash of a Redis capture, except for the first mapping of its commands. */
const MAPPING_LABEL = " with Redis mapping ";

export function formatTraceHash(hash: string, mapping: number | undefined): string {
  return mapping === undefined ? hash : hash + MAPPING_LABEL + mapping;
}

/** Returns a value of `TRACE_SETTING` as it would be under the first mapping. */
export function omitTraceMappings(value: string): string {
  return value.replaceAll(new RegExp(`${MAPPING_LABEL}\\d+`, "g"), "");
}

/** Whether the store and benchmark of a history's metric name the replay of a trace. */
export function isTraceSubject(subject: string): boolean {
  return / trace\b/.test(subject);
}

const WORKLOAD_FILE_SETTING = "workload file ";

export function nameWorkloadFileSetting(path: string): string {
  return WORKLOAD_FILE_SETTING + path;
}

export function isWorkloadFileSetting(name: string): boolean {
  return name.startsWith(WORKLOAD_FILE_SETTING);
}

export function formatCostsCondition(digest: string): string {
  return `cost profile ${digest}`;
}

export function isCostsCondition(condition: string): boolean {
  return condition === WITH_COST_PROFILE || /^cost profile \S+$/.test(condition);
}

export function formatOperationsCondition(count: number): string {
  return `${count} operations`;
}

export function isOperationsCondition(condition: string): boolean {
  return /^\d+ operations$/.test(condition);
}

export function isOpenLoopCondition(condition: string): boolean {
  return condition.startsWith("open loop");
}

/** The conditions of runs that no release has measured in time slices beside other engines. */
const UNSLICED_CONDITION = /^(?:open loop|load from |writes wait for compactions$)/;

/**
 * Returns the subjects of one result that an earlier release may have measured in time slices. Its
 * baselines and histories do not record that, but it sliced the engines that shared a workload.
 *
 * @param conditionsBySubject a subject reads `STORE BENCHMARK`, and may go on with ` · CONDITION`
 */
export function inferSlicedSubjects(
  conditionsBySubject: ReadonlyMap<string, readonly string[]>,
): Set<string> {
  const engines = [...conditionsBySubject].filter(([, conditions]) => {
    // The output of another tool has no durability.
    if (!conditions.some((text) => /^durability \w+$/.test(text))) return false;
    return !conditions.some((text) => UNSLICED_CONDITION.test(text) || isClusterOrServer(text));
  });
  const byWorkload = Map.groupBy(engines, ([subject, conditions]) => {
    const benchmark = subject.split(" · ")[0]!.split(" ").at(-1);
    return [benchmark, ...conditions.filter((text) => / records$|^values of /.test(text))].join();
  });
  const shared = [...byWorkload.values()].filter((peers) => peers.length > 1);
  return new Set(shared.flat().map(([subject]) => subject));
}
