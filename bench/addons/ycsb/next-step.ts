// Chooses the command that `ycsb` suggests when it ends: after a load, the run on its records.

import path from "node:path";
import {
  type FinishedCommand,
  type NextStep,
  suggestReportStep,
  suggestVariant,
} from "../../cli/terminal/next-step.ts";
import { findUnusedPath } from "../../system/folders.ts";
import type { YcsbPlan } from "./method/plan.ts";

/** The length of the suggested run if the workload sets none, since 0 means that it never ends. */
const OPERATION_COUNT = 100_000;

export function suggestAfterYcsb(
  finished: FinishedCommand,
  plan: YcsbPlan,
): NextStep | Promise<NextStep> {
  const { command } = finished;
  const { client, core } = plan.runs[0].resolved;
  const isLoad = command.name() === "load";
  const isEndless = core.operationCount === 0 && client.maxExecutionTimeSec === 0;
  const overrides = Object.entries({
    ...(isLoad && isEndless && { operationcount: OPERATION_COUNT }),
    // The files of this command must not be overwritten.
    ...(client.exportFile !== undefined && { exportfile: findSiblingFile(client.exportFile) }),
    ...(client.histogramFileOutput && {
      "hdrhistogram.output.path": `${client.histogramOutputPath}next-`,
    }),
  });
  const { p: given } = command.opts<{ readonly p: readonly string[] }>();
  const p = [
    ...given.filter((text) => !overrides.some(([name]) => text.split("=")[0]!.trim() === name)),
    ...overrides.map((override) => override.join("=")),
  ];
  if (!isLoad) return suggestReportStep(finished, { p });
  const run = command.parent!.commands.find((each) => each.name() === "run")!;
  // A target rate applied to the inserts of the load.
  return suggestVariant(finished, "run the workload", { p, load: [], target: [] }, run);
}

function findSiblingFile(file: string): string {
  const extension = path.extname(file);
  return findUnusedPath(file.slice(0, file.length - extension.length), extension);
}
