// Points the author of an engine that failed a check to the command that can find the cause.

import { engineNames } from "../../engines/registry.ts";
import { formatCommand } from "../../reports/format.ts";
import type { Row } from "../../reports/model/result.ts";
import { getStore } from "../../reports/stored/rows.ts";

/** Part of the reason that the check of system calls gives. */
export const UNSYNCED = "were acknowledged without a sync";

/** Returns the arguments that test the syncs of an engine which opens its files itself. */
export function listPowerLossArgs(engine: string | undefined, durability: string): string[] {
  const suite = ["--suite", "faults", "--benchmarks", "power loss", "--durability", durability];
  return ["engines", ...(engine === undefined ? [] : ["--engines", engine]), ...suite];
}

/** Returns a clause to append, which is empty for clusters and databases. */
export function suggestConform(
  row: Row,
  engine?: string,
  format = (args: readonly string[]) => `ringbench ${formatCommand(args)}`,
): string {
  const isEngine = row.external || engineNames().includes(getStore(row).engine);
  if (!isEngine || row.cluster !== undefined) return "";
  // The simulated disk of `conform` does not see the files of such an engine.
  if (row.checks?.durability?.reason?.includes(UNSYNCED)) {
    const command = format(listPowerLossArgs(engine, row.durability));
    return `; its writes ${UNSYNCED}, and \`${command}\` shows what a power loss destroys`;
  }
  const args = engine === undefined ? ["conform"] : ["conform", engine];
  return `; \`${format(args)}\` may find the cause`;
}
