// The steps of a workload file, which a row lists in `perOperation` under their own names.

import type { OperationResult, Result, Row, StoreCalls } from "../../model/result.ts";
import { isFailedOperationName, SUCCESS_OUTCOMES } from "./latencies.ts";

/** Returns how many calls of the row's steps wrote to the store; 0 for other workloads. */
export function countStepWrites({ storeCalls }: Pick<Row, "storeCalls">): number {
  return storeCalls === undefined ? 0 : storeCalls.put + storeCalls.delete + storeCalls.batch;
}

/** Whether the row ran a workload file. */
export function hasSteps({ storeCalls }: Pick<Row, "storeCalls">): boolean {
  return storeCalls !== undefined;
}

/** Lists the steps that ran in any of the rows, in the order of their first appearance. */
export function listStepNames(rows: readonly Row[]): string[] {
  const entries = rows.filter(hasSteps).flatMap(({ perOperation }) => perOperation);
  const names = new Set(entries.map(({ operation }) => operation));
  return [...names].filter((name) => !isFailedOperationName(name));
}

/** Returns undefined if the step never ran in the measured part of the row. */
export function findStep(row: Row, step: string): OperationResult | undefined {
  return hasSteps(row) ? row.perOperation.find(({ operation }) => operation === step) : undefined;
}

/** Returns how often a step ran in the row (`total`), and how often it failed (`count`). */
export function countStepErrors(row: Row, step: string): { count: number; total: number } {
  const { count: total = 0, returns = {} } = findStep(row, step) ?? {};
  const failures = Object.entries(returns).filter(([outcome]) => !SUCCESS_OUTCOMES.has(outcome));
  return { count: failures.reduce((sum, [, count]) => sum + count, 0), total };
}

/** Lists the workload files that the rows ran, and the files that those import. */
export function listWorkloadModules(rows: readonly Row[], modules: Result["modules"] = []) {
  const names = new Set(rows.filter(hasSteps).map(({ benchmark }) => benchmark));
  const files = modules.filter(({ path }) => names.has(path));
  const paths = new Set(files.flatMap(({ path, imports = [] }) => [path, ...imports]));
  return modules.filter(({ path }) => paths.has(path));
}

/** The fraction of the keys of `get` and `getMany` that existed; undefined without such reads. */
export function computeFoundKeyFraction(rows: readonly Row[]): number | undefined {
  const sum = (field: keyof StoreCalls) => {
    return rows.reduce((total, { storeCalls }) => total + (storeCalls?.[field] ?? 0), 0);
  };
  return sum("keysRead") === 0 ? undefined : sum("keysFound") / sum("keysRead");
}
