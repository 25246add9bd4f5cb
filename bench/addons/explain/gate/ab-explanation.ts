// The part of `ringbench gate ab` that explains a regression. The verdict never depends on it.

import fs from "node:fs";
import path from "node:path";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import type { GateExplanation } from "../../../../reports/model/commands/gate.ts";
import { FLAME_GRAPH_FILE } from "../../../cli/command-paths.ts";
import type { RegressionOptions } from "../../../cli/commands/gate/ab.ts";
import { appendSummary, type OutputFlags } from "../../../cli/commands/gate/flags.ts";
import type { CliContext } from "../../../cli/context.ts";
import type { GateEvaluation } from "../../../methods/gate/verdict/evaluation.ts";
import { makeFolders } from "../../../system/data-dir.ts";
import { redactDocument } from "../../../system/redaction.ts";
import { explainVersions } from "./explanation.ts";
import { formatExplanationMarkdown, formatExplanationText } from "./format.ts";
import type { SampleSet } from "./suspects.ts";

export async function explainEvaluation(
  { metrics }: GateEvaluation,
  { versions, display, signal }: RegressionOptions,
): Promise<GateExplanation> {
  if (versions === undefined) return createUnprofiled("The base version has none of the engines.");
  const regressed = metrics.filter(({ verdict }) => verdict === "regressed");
  const hasRegressed = regressed.length > 0;
  const subjects = hasRegressed ? new Set(regressed.map(({ head }) => head.of)) : undefined;
  display.warn("profiling both versions; Ctrl-C or --no-explain skips this, and keeps the verdict");
  let explanation = createUnprofiled();
  try {
    const onProgress = display.showStep.bind(display);
    const found = await explainVersions({ versions, subjects, hasRegressed, signal, onProgress });
    explanation = found.explanation;
    if (found.sets.length === 0) return explanation;
    await writeFlameGraph(found.sets);
    return { ...explanation, flameGraph: FLAME_GRAPH_FILE };
  } catch (error) {
    const note = `The explanation is incomplete: ${(error as Error).message}.`;
    return { ...explanation, notes: [...explanation.notes, note] };
  } finally {
    display.clear();
  }
}

function createUnprofiled(...notes: string[]): GateExplanation {
  return { outcome: "not profiled", samples: 0, suspects: [], counters: [], notes };
}

async function writeFlameGraph(sets: readonly SampleSet[]): Promise<void> {
  const { renderDifferentialPage } = await import(
    "../../../../reports/addons/explain/differential.ts"
  );
  const page = await renderDifferentialPage(
    redactDocument(
      sets.map(({ label, base, head }) => ({
        label,
        base: base.map(({ profile }) => profile),
        head: head.map(({ profile }) => profile),
      })),
    ),
  );
  makeFolders(path.dirname(FLAME_GRAPH_FILE));
  saveFile(FLAME_GRAPH_FILE, page);
  const { GITHUB_OUTPUT: output } = process.env;
  if (output) fs.appendFileSync(output, `flame-graph=${path.resolve(FLAME_GRAPH_FILE)}\n`);
}

export function printExplanation(
  context: CliContext,
  explanation: GateExplanation,
  flags: OutputFlags,
): void {
  if (!flags.json) context.out(formatExplanationText(explanation));
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: name, GITHUB_RUN_ID: run } = process.env;
  const url = server && name && run ? `${server}/${name}/actions/runs/${run}#artifacts` : undefined;
  appendSummary(flags, formatExplanationMarkdown(redactDocument(explanation), url));
}
