// Says what the numbers of a table count if a call had several keys, and which of the settings
// for calls had no effect.

import type { MeasuredBy } from "../analysis/measured-by.ts";
import { formatCount } from "../format.ts";
import type { Row } from "../model/result.ts";
import { nameSetting } from "./advice.ts";

/** Returns a phrase such as "batches of 100"; empty if each call had one key. */
function describeCallSizes({ write = 1, read = 1 }: Partial<Row["keysPerCall"]> = {}) {
  const sizes = [
    ...(write > 1 ? [`batches of ${formatCount(write)}`] : []),
    ...(read > 1 ? [`multi-gets of ${formatCount(read)}`] : []),
  ];
  return sizes.join(" and ");
}

export function explainCallSizes(rows: readonly Row[]): string | undefined {
  const sizes = new Set(rows.map(({ keysPerCall }) => describeCallSizes(keysPerCall)));
  sizes.delete("");
  if (sizes.size === 0) return undefined;
  const subject = sizes.size === 1 ? [...sizes][0]! : "several keys in a call";
  return `With ${subject}, rates count keys; latencies and shares count calls.`;
}

/** The operations to which each setting applies. */
const SETTING_USES = [
  { name: "batch", flag: "batch", noun: "writes", operations: ["UPDATE", "INSERT", "DELETE"] },
  { name: "multiGet", flag: "multi-get", noun: "reads", operations: ["READ"] },
  { name: "misses", flag: "misses", noun: "reads", operations: ["READ"] },
  { name: "scanMode", flag: "scan-mode", noun: "scans", operations: ["SCAN"] },
] as const;

/** A setting may suit only some workloads of a result, but one that suits none is a mistake. */
export function warnOfUnusedSettings(rows: readonly Row[], by: MeasuredBy): string[] {
  const measured = rows.filter(({ operations }) => operations > 0);
  const conditions = Object.assign({}, ...new Set(measured.map((row) => row.conditions)));
  const names = measured.flatMap(({ perOperation }) => perOperation.map((each) => each.operation));
  // The operations of this writer are in no row.
  const hasWriter = measured.some(({ benchmark }) => benchmark.startsWith("readwhilewriting"));
  return describeUnusedSettings(conditions, hasWriter ? [...names, "UPDATE"] : names, by);
}

/** @param operationNames those of the operations of the workload, such as READ */
export function describeUnusedSettings(
  conditions: NonNullable<Row["conditions"]>,
  operationNames: readonly string[],
  by: MeasuredBy,
): string[] {
  return SETTING_USES.flatMap(({ name, flag, noun, operations }) => {
    const isUsed = operations.some((each) => operationNames.includes(each));
    if (conditions[name] === undefined || isUsed) return [];
    const setting = nameSetting(by, flag) ?? name;
    return `${setting} has no effect, because it applies to ${noun}, and the workload has none.`;
  });
}
