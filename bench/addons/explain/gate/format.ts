// Formats the explanation of a regression for the terminal, and as Markdown for a CI job.

import { formatDigits, formatNanoseconds } from "../../../../reports/format.ts";
import type {
  GateCounter,
  GateExplanation,
  GateSuspect,
} from "../../../../reports/model/commands/gate.ts";
import {
  escapeMarkdownBlock,
  escapeMarkdownLine,
  toSingleLine,
} from "../../../../reports/text/layout/plain-text.ts";

const REMARKS: Readonly<Record<GateSuspect["kind"], string>> = {
  function: "",
  gc: "; look for new allocations",
  native: "; native code is one box, which includes addons and V8's threads that free buffers",
  waiting: "; this is time without CPU use, such as for a disk or a timer",
};

export function formatExplanationText(explanation: GateExplanation): string {
  const { suspects, flameGraph } = explanation;
  const lines = [
    formatHeadline(explanation),
    ...suspects.map((suspect, index) => `  ${index + 1}. ${describeSuspect(suspect)}`),
    ...listRemarks(explanation).map((line) => `  ${line}`),
    ...(flameGraph === undefined ? [] : [`  Differential flame graph: ${flameGraph}`]),
  ];
  return `\n${lines.map(toSingleLine).join("\n")}\n`.replaceAll("\u202f", " ");
}

/** @param artifactsUrl the page that offers the files of a CI job, which has no local paths */
export function formatExplanationMarkdown(
  explanation: GateExplanation,
  artifactsUrl?: string,
): string {
  const { suspects, flameGraph } = explanation;
  const remarks = listRemarks(explanation).map(escapeMarkdownBlock);
  if (flameGraph !== undefined) {
    const target = (artifactsUrl ?? encodeURI(flameGraph)).replace(/[()]/g, "\\$&");
    const place = `: ${escapeMarkdownLine(flameGraph)}, if the job uploads it as an artifact`;
    remarks.push(`[Differential flame graph](${target})${artifactsUrl === undefined ? "" : place}`);
  }
  return [
    `#### ${escapeMarkdownLine(formatHeadline(explanation))}`,
    "",
    ...suspects.map((suspect, i) => `${i + 1}. ${escapeMarkdownBlock(describeSuspect(suspect))}`),
    ...(suspects.length === 0 ? [] : [""]),
    ...remarks.map((line) => `- ${line}`),
    "\n",
  ].join("\n");
}

function formatHeadline({ outcome, suspects, samples, isUndecided }: GateExplanation): string {
  if (outcome === "not profiled") return "Not profiled";
  const none = isUndecided ? "Inconclusive: no suspect was proven" : "No function differs";
  const subject = suspects.length === 0 ? none : "Suspects";
  return `${subject} in ${samples} profiles of each version`;
}

function listRemarks({ counters, notes }: GateExplanation): string[] {
  return [...counters.map(describeCounter), ...notes];
}

function describeSuspect(suspect: GateSuspect): string {
  const { kind, label, baseNs, headNs, inlinedInto, isFileChanged, isUnconfirmed } = suspect;
  const { otherLines, replaces } = suspect;
  const caller = inlinedInto === undefined ? "" : `, inlined into ${formatFunction(inlinedInto)}`;
  const times = `from ${formatNanoseconds(baseNs)} to ${formatNanoseconds(headNs)} per operation`;
  return [
    `${formatFunction(suspect)}${caller}: ${times} in ${label}${REMARKS[kind]}`,
    ...(otherLines
      ? [`this includes functions of that name at line ${otherLines.join(", ")}`]
      : []),
    ...(replaces === undefined ? [] : [`it may only be ${replaces} under a new name`]),
    ...(isFileChanged ? ["its file changed"] : []),
    ...(isUnconfirmed ? ["with inlining off it did not rise, so only inlining may differ"] : []),
  ].join("; ");
}

function formatFunction({ name, file, line }: Pick<GateSuspect, "name" | "file" | "line">): string {
  if (file === undefined) return name;
  return `${name || "(anonymous)"} (${file}${line === undefined ? "" : `:${line}`})`;
}

function describeCounter({ name, label, base, head }: GateCounter): string {
  const values = `from ${formatDigits(base)} to ${formatDigits(head)} per operation`;
  return `The counter ${name} rose ${values} in ${label}.`;
}
