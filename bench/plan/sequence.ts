// A sequence runs several workloads one after another on one store, as a single trial.

import { OperationKind } from "../../workloads/workload.ts";
import type { CoreWorkload } from "../../workloads/ycsb/core-workload.ts";
import type { Combination, SettingChoice } from "./combinations.ts";

/** Returns one combination for each workload of a sequence, or the only one without a sequence. */
export function expandSequence(choice: SettingChoice<Combination>): SettingChoice<Combination>[] {
  const { value, paths } = choice;
  if (value.sequence === undefined) return [choice];
  const { workloads } = value.sequence;
  return workloads.map((name, position) => ({
    value: {
      ...value,
      workload: { ...value.workload, name },
      properties: resolveProperties(value.properties, workloads, name),
      sequence: { workloads, position },
    },
    paths: paths.map((path) => (path.at(-2) === "name" ? path.with(-1, position) : path)),
  }));
}

/** Returns the common properties, overridden by those prefixed with this workload's name. */
function resolveProperties(
  properties: Combination["properties"],
  workloads: readonly string[],
  name: string,
): Combination["properties"] {
  const given = Object.entries(properties);
  const hasPrefix = (workload: string, property: string) => property.startsWith(`${workload}.`);
  const common = given.filter(([property]) => !workloads.some((each) => hasPrefix(each, property)));
  const specific = given.filter(([property]) => hasPrefix(name, property));
  const unprefixed = specific.map(([property, value]) => [property.slice(name.length + 1), value]);
  return Object.fromEntries([...common, ...unprefixed]);
}

/** Names `readrandom,readrandom` as `readrandom`, `readrandom#2`, or they would be repeats. */
export function numberRepeated(names: readonly string[]): string[] {
  return names.map((name, i) => {
    const number = names.slice(0, i + 1).filter((each) => each === name).length;
    return number === 1 ? name : `${name}#${number}`;
  });
}

/**
 * Returns notes for the rows of a YCSB core workload, mainly on YCSB features that the stores do
 * not support natively.
 */
export function listCoreWorkloadNotes(workload: CoreWorkload): string[] {
  const { settings } = workload;
  const notes: string[] = [];
  const writesFields = workload.settings.proportions.some(
    ({ value, weight }) =>
      weight > 0 && (value === OperationKind.update || value === OperationKind.readModifyWrite),
  );
  if (writesFields && !settings.writeAllFields && settings.fieldCount > 1) {
    notes.push("field updates read, merge and write a whole record");
  }
  if (!settings.readAllFields) notes.push("reads of one field read the whole record");
  if (workload.check !== undefined) notes.push("values that are read are checked");
  return notes;
}
