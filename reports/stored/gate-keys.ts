// Writes and recognises the settings and conditions of a gate's runs. Baselines and histories store
// them only as texts, so their wording must not change.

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
