// Selects the runs that get the checks of a user's engine, and identifies what these depend on.

import { hashJsonValue } from "../../../reports/model/digest.ts";
import { HIDDEN } from "../../../reports/redaction/names.ts";
import { replaceSecrets } from "../../../reports/redaction/secrets.ts";
import { pickAccess } from "../../plan/access.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { isCalculated, isEmbedded } from "../../targets.ts";
import { isExternal } from "../measurement/run-row.ts";

/** Nodes group the writes of their clients, whatever their number is. */
export function getWriteGrouping({ clients, target }: PlannedRun): "one" | "tick" {
  return clients > 1 || !isEmbedded(target) ? "tick" : "one";
}

export function identifyEngine(run: PlannedRun): unknown[] {
  return [run.engine, run.engineSettings, run.durability, getWriteGrouping(run)];
}

const secretNumbers = new Map<string | number, number>();

/** The hash is published, so it has a number for each secret instead of its value. */
export function hashEngine(run: PlannedRun): string {
  const numberSecret = (value: string | number) => {
    return `${HIDDEN}${secretNumbers.getOrInsert(value, secretNumbers.size)}`;
  };
  return hashJsonValue(identifyEngine(replaceSecrets(run, numberSecret)));
}

/** Returns undefined unless the run measures a user's engine, alone or in nodes. */
export function identifyWorkload(run: PlannedRun): unknown[] | undefined {
  if (isCalculated(run) || run.rival || !isExternal(run)) return undefined;
  const { name, records, valueBytes, properties, trace } = run.workload;
  const settings = [name, records, valueBytes, properties, trace, pickAccess(run.workload)];
  return [...identifyEngine(run), run.target, run.clients, run.cores, run.isLoad, ...settings];
}
