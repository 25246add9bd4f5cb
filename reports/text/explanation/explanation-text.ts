// Formats the findings of `--explain` for a terminal.

import { formatNanoseconds } from "../../format.ts";
import {
  type Explanation,
  LAYERS,
  type Layer,
  type Profile,
  type ProfiledFunction,
} from "../../model/explanation.ts";
import type { Result } from "../../model/result.ts";
import { sum } from "../../sum.ts";
import { toSingleLine } from "../layout/plain-text.ts";
import { formatPlainTable, formatTable, type TextLine, withStyle } from "../layout/table.ts";
import { describeQuorumWaits } from "./quorum-wait-text.ts";
import { describeShortProfiles, describeSlowdowns } from "./slowdown-text.ts";
import { describeTail, describeUnmeasuredCauses, formatShare } from "./tail-text.ts";

const FUNCTIONS_SHOWN = 5;

const LAYER_TITLES: Readonly<Record<Layer, string>> = {
  harness: "harness",
  engine: "engine",
  cluster: "cluster",
  gc: "GC",
  native: "native",
  waiting: "waiting",
};

export function formatExplanations(result: Result, width: number): TextLine[] {
  const { explanations = [] } = result;
  if (explanations.length === 0) return [];
  const lead = [
    ...describeSlowdowns(result).map(toSingleLine),
    ...describeShortProfiles(result).map((text) => withStyle("yellow", toSingleLine(text))),
  ];
  return [
    "",
    withStyle("bold", "Where the time goes (one extra, profiled run each; not measurements)"),
    ...lead.flatMap((line) => [line, ""]),
    ...formatLayers(explanations, width),
    ...explanations.flatMap((explanation) => [
      "",
      withStyle("bold", toSingleLine(explanation.label)),
      ...formatDetails(explanation).map((line) => `  ${toSingleLine(line)}`),
    ]),
  ];
}

function formatLayers(explanations: readonly Explanation[], width: number): TextLine[] {
  const profiled = explanations.flatMap(({ label, profile }) => {
    return profile === undefined ? [] : [{ label, ...profile }];
  });
  if (profiled.length === 0) return [];
  const hasCluster = profiled.some(({ layerNs }) => layerNs.cluster > 0);
  const layers = LAYERS.filter((layer) => layer !== "cluster" || hasCluster);
  const rows = profiled.map(({ label, layerNs, hasNativeClients }) => {
    const cpuNs = sumCpuNs({ layerNs });
    const cells = layers.map((layer) => {
      const isMeasured = !hasNativeClients || layer === "harness" || layer === "engine";
      return isMeasured ? formatNanoseconds(layerNs[layer]) : "–";
    });
    return [label, ...[formatNanoseconds(cpuNs), ...cells].map((text) => ({ text }))];
  });
  const head = ["per operation", "CPU", ...layers.map((layer) => LAYER_TITLES[layer])];
  return formatTable({ head, rows }, width);
}

function formatDetails({ profile, tail, quorumWaits = [], notes }: Explanation): string[] {
  return [
    ...(profile === undefined ? [] : formatFunctions(profile)),
    ...(tail === undefined ? [] : describeTail(tail)),
    // The notes name the causes that were not measured, each with its reason.
    ...(tail === undefined || notes.length > 0 ? [] : describeUnmeasuredCauses(tail)),
    ...(quorumWaits.length === 0 ? [] : describeQuorumWaits(quorumWaits)),
    ...notes,
  ];
}

function formatFunctions(profile: Profile): string[] {
  const shown = listBusiestFunctions(profile, FUNCTIONS_SHOWN);
  if (shown.length === 0) return [];
  const rows = shown.map(({ selfNs, share }) => [formatNanoseconds(selfNs), formatShare(share)]);
  const numbers = formatPlainTable({ head: [], rows, textColumns: [] });
  return shown.map((each, i) => {
    const location = formatLocation(each);
    return `${numbers[i]}  ${each.name}${location && ` (${location})`}`;
  });
}

/** Returns the functions that use the most CPU time, each with its share of all that time. */
export function listBusiestFunctions({ functions }: Profile, countMax: number) {
  const working = functions.filter(({ layer, selfNs }) => layer !== "waiting" && selfNs > 0);
  const totalNs = sum(working, ({ selfNs }) => selfNs);
  return working.slice(0, countMax).map((each) => ({ ...each, share: each.selfNs / totalNs }));
}

export function sumCpuNs({ layerNs }: Pick<Profile, "layerNs">): number {
  return sum(LAYERS, (layer) => (layer === "waiting" ? 0 : layerNs[layer]));
}

export function formatLocation({ file, line }: ProfiledFunction): string {
  if (file === undefined) return "";
  return line === undefined ? file : `${file}:${line}`;
}
