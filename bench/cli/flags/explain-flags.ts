// `--explain`, which every command that measures engines or our own cluster accepts.

import type { Command } from "commander";
import { requireHook } from "../../addon-hooks.ts";
import type { ExtraTrials } from "../../run/lifecycle.ts";
import { parseChoice, UsageError } from "../../system/usage.ts";

/** Resolves to undefined without `--explain`. Rejects with UsageError. */
export async function readExplainFlags(command: Command): Promise<ExtraTrials | undefined> {
  const { explain, explainInlining } = command.opts<{
    readonly explain?: true;
    readonly explainInlining?: string;
  }>();
  if (explain === undefined) {
    if (explainInlining === undefined) return undefined;
    throw new UsageError("--explain-inlining requires --explain");
  }
  const inlining = parseChoice("--explain-inlining", explainInlining ?? "on", ["on", "off"]);
  const { createExtraTrials } = await requireHook("extraTrials", "--explain");
  return createExtraTrials({ hasInlining: inlining === "on" });
}
