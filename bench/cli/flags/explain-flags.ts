// `--explain`, which every command that measures engines or our own cluster accepts.

import type { Command } from "commander";
import type { ExplainOptions } from "../../run/context.ts";
import { parseChoice, UsageError } from "../../system/usage.ts";

export const EXPLAIN = ["--explain", "profile extra runs to show where the time goes"] as const;
export const EXPLAIN_INLINING = [
  "--explain-inlining <on|off>",
  "with off, --explain shows functions that V8 would merge into their callers (default: on)",
] as const;

/** Returns undefined without `--explain`. @throws UsageError */
export function readExplainFlags(command: Command): ExplainOptions | undefined {
  const { explain, explainInlining, shard } = command.opts<{
    readonly explain?: true;
    readonly explainInlining?: string;
    readonly shard?: string;
  }>();
  if (explain === undefined) {
    if (explainInlining === undefined) return undefined;
    throw new UsageError("--explain-inlining requires --explain");
  }
  if (shard !== undefined) {
    throw new UsageError("--shard writes only a journal, so --explain does not apply; remove it");
  }
  const inlining = parseChoice("--explain-inlining", explainInlining ?? "on", ["on", "off"]);
  return { hasInlining: inlining === "on" };
}
