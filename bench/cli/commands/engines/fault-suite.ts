// `ringbench engines --suite faults`: injects storage faults, and prints which engines detect the
// damage and which do not.

import type { Command } from "commander";
import { formatCount } from "../../../../reports/format.ts";
import {
  countIncorrectOutcomes,
  type FaultRow,
  hasViolations,
} from "../../../../reports/model/commands/fault-result.ts";
import { formatFaultResult } from "../../../../reports/text/fault-text.ts";
import { saveFaults } from "../../../methods/engines/fault-report.ts";
import { measureFaults, planFaults } from "../../../methods/engines/faults.ts";
import type { Spec } from "../../../spec/fields.ts";
import { checkReportFolder } from "../../../system/folders.ts";
import { hideSecrets, redactDocument } from "../../../system/redaction.ts";
import { Exit } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { saveCommand } from "../../flags/save-command.ts";
import { printSchema } from "../../schema-flag.ts";
import { InterruptibleDisplay } from "../../terminal/interruptible-display.ts";
import { provideNamedEngines } from "../../terminal/named-engines.ts";
import type { EnginesFlags } from "./flags.ts";

export async function runFaultSuite(
  context: CliContext,
  command: Command,
  spec: Spec,
): Promise<Exit> {
  const { dir, out, json, schema } = command.opts<EnginesFlags>();
  if (schema) {
    await printSchema(context, "engines --suite faults");
    return Exit.ok;
  }
  const plan = planFaults(spec);
  await saveCommand(context, command);
  checkReportFolder(out);
  await provideNamedEngines(context, plan.names);
  using display = new InterruptibleDisplay(context);
  let total = 0;
  let done = 0;
  const onBegin = (rows: number) => {
    total = rows;
    display.showStatus(`[0/${total}] ...`, 0);
  };
  const onRow = (row: FaultRow) => {
    const { engine, fault, cases } = row;
    const summary =
      cases === 0
        ? "not tested"
        : `${formatCount(cases)} cases, ${countIncorrectOutcomes(row)} wrong`;
    done++;
    total = Math.max(total, done); // A control that fails gets a row even if it was not selected.
    display.showStep(`[${done}/${total}] ${engine} ${fault}: ${summary}`, done / total);
  };
  const { signal } = display;
  const measured = await measureFaults(plan, dir, { ...context, signal, onBegin, onRow });
  display.clear();
  const result = redactDocument(measured);
  context.out(json ? `${JSON.stringify(result)}\n` : formatFaultResult(hideSecrets(measured)));
  if (out !== undefined) context.warn(`report: ${saveFaults(out, result).html}`);
  if (result.partial) return Exit.interrupted;
  if (result.rows.some(hasViolations)) return Exit.bad;
  return result.rows.some(({ cases }) => cases > 0) ? Exit.ok : Exit.inconclusive;
}
