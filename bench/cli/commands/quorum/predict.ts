// `ringbench quorum --predict`: prints the prediction of the model as a table.

import { formatCount } from "../../../../reports/format.ts";
import type { QuorumPrediction } from "../../../../reports/model/commands/quorum.ts";
import { formatPlainTable } from "../../../../reports/text/layout/table.ts";
import { type PredictionState, predictQuorums, VERSIONS } from "../../../methods/quorum/predict.ts";
import type { Spec } from "../../../spec/fields.ts";
import { computeKStalenessProbability, type PredictionRow } from "../../../staleness/prediction.ts";
import type { CliContext } from "../../context.ts";
import { ProgressDisplay } from "../../terminal/progress-display.ts";
import type { QuorumFlags } from "./flags.ts";

export function printPrediction(context: CliContext, spec: Spec, flags: QuorumFlags): void {
  const display = new ProgressDisplay(context);
  let document: QuorumPrediction;
  try {
    const onProgress = (state: PredictionState) => display.showStatus(formatProgress(state));
    document = predictQuorums(spec, { samples: flags.samples, onProgress });
  } finally {
    display.clear();
  }
  context.out(flags.json === true ? `${JSON.stringify(document)}\n` : formatPrediction(document));
}

function formatProgress({ samplesDrawn, samples, rowsDone, rows }: PredictionState): string {
  return samplesDrawn < samples
    ? `${formatCount(samplesDrawn)} of ${formatCount(samples)} samples drawn`
    : `${rowsDone} of ${rows} combinations of R and W predicted`;
}

const HEADER = [
  ...["R", "W", "read p99.9", "write p99.9", "P(t=0)", "t for 99.9 %"],
  ...VERSIONS.map((k) => `k=${k}`),
];

const LEGEND = `
read, write p99.9: 99.9th percentile latency. All times are in ms.
P(t=0): probability, in percent, that a read sees a write acknowledged just as the read began.
t for 99.9 %: time after the acknowledgement at which 99.9 % of reads see the write.
k: probability, in percent, that a read sees one of the last k versions, however soon it starts and
   even if writes never spread beyond the W replicas that acknowledged them.
`;

function formatPrediction(document: QuorumPrediction): string {
  const { latency, description, seed, samples, rows } = document;
  const title =
    `Predicted for ${latency} (${description}), N = ${rows[0]!.n}: reads go to all N ` +
    "replicas, without repair or hedging.";
  const source = `${formatCount(samples)} samples, seed ${seed}.`;
  const table = formatPlainTable({ head: HEADER, rows: rows.map(formatCells) });
  return `${[title, source, "", ...table].join("\n")}\n${LEGEND}`;
}

function formatCells({ n, r, w, ...row }: PredictionRow): string[] {
  return [
    ...[`${r}`, `${w}`, formatMilliseconds(row.readP999Ms), formatMilliseconds(row.writeP999Ms)],
    ...[formatHitPercent(1 - row.pConsistentAtZero), formatMilliseconds(row.t999Ms)],
    ...VERSIONS.map((k) => formatHitPercent(computeKStalenessProbability(n, r, w, k))),
  ];
}

/** Uses up to three decimals, fewer for larger times. */
function formatMilliseconds(ms: number): string {
  if (ms === 0) return "0";
  return ms.toFixed(ms < 10 ? 3 : ms < 1000 ? 1 : 0);
}

/** Converts a miss probability to the percentage of hits, which is never rounded up to 100. */
function formatHitPercent(miss: number): string {
  if (miss === 0) return "100";
  const text = (100 * (1 - miss)).toFixed(2);
  return text === "100.00" ? ">99.99" : text;
}
