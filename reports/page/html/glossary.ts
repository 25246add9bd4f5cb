// The standing explanations of a report, to which its answer and its notes link.

import { RANKING_RUNS_MIN } from "../../analysis/verdict.ts";
import { html, type Markup } from "./markup.ts";

const GLOSSARY: readonly (readonly [string, string])[] = [
  [
    "The fastest",
    `A ranking needs ${RANKING_RUNS_MIN} runs of each store, and pairs the runs of the same ` +
      "repeat. A store is ahead of another if their ratio is at least 1.05 and its confidence " +
      "interval excludes 1. The intervals of all pairs in a workload hold jointly with 95 % " +
      "confidence. The choose and start commands call a best store slower with a probability " +
      "of at most 1 %.",
  ],
  ["Equivalent", "The entire confidence interval of the ratio is within 5 % of 1."],
  [
    "Inconclusive",
    "The runs show neither a difference nor equivalence. The stores may differ by any ratio " +
      "within the interval.",
  ],
  [
    "The overview",
    "Whiskers are 95 % intervals of each store alone. Factors compare the stores run by run, so " +
      "they may differ from the ratio of the values. Beaten engines stop early, so their values " +
      "come from fewer trials. p50 and p99 are the latencies that 50 % and 99 % of the " +
      "operations stayed within. “Over time” shows all runs in order, from zero to the store's " +
      "own peak. The null engine stores nothing, and shows the overhead of the harness. A level " +
      "in brackets is a stronger durability than the others ran at, so no factor is given.",
  ],
  [
    "Page cache",
    "The operating system keeps files in free memory, which counts toward no engine's cache or " +
      "memory. While the data fit there, no read waits for the device, and engines that map " +
      "their files gain most. A memory limit covers the page cache too.",
  ],
  [
    "Binding",
    "A package through which Node calls a store in another language. Its cost is part of every " +
      "operation, so the store itself is faster. Drivers cost less.",
  ],
  [
    "Simulated cluster",
    "The real code of the nodes runs in virtual time. Latencies come from models of the network, " +
      "the disks and the processors, and do not reflect this machine.",
  ],
  [
    "Lost update",
    "Under last-write-wins, clients that read and change one record at the same time overwrite " +
      "each other's updates, at any consistency level.",
  ],
  ["Service time", "The time from sending an operation until it completes."],
  [
    "Response time",
    "The time from an operation's scheduled start until it completes, including any queueing " +
      "delay. Measured in open loop only.",
  ],
  [
    "Closed loop",
    "Each client sends its next operation when the previous one " +
      "completes, so a slow store receives less load.",
  ],
  [
    "Open loop",
    "Operations are scheduled at a given rate, or at the recorded times of a trace, whether or " +
      "not the store keeps up.",
  ],
  ["Warm-up", "Shown in the charts, but excluded from all metrics."],
  [
    "Durability",
    "When a write is acknowledged. memory: once it is in the process's memory. os: once the " +
      "write call has returned, so it survives a killed process. group: after a sync shared by " +
      "all waiting writes. sync: after a sync of its own.",
  ],
  [
    "Latencies",
    "Taken from histograms with three significant digits, accurate to 0.1 %. " +
      "With several runs, the tables show the median of the runs' percentiles, " +
      "and the percentile curve merges the runs.",
  ],
  [
    "Flush, compaction, merge, snapshot, stall",
    "Background work in an engine. A flush writes memory to a table. A compaction " +
      "merges tables of one level into the next. A merge rewrites segments without " +
      "their dead records. A snapshot writes all of memory to a file. A stall blocks " +
      "writers until enough of it is done.",
  ],
  [
    "Write, read, space amplification",
    "Bytes written to files, read from files, and kept on disk, divided by the bytes that " +
      "the user wrote, read, and stored. For a cluster, the bytes of all nodes are divided by " +
      "the bytes that clients wrote and read, counted once. A cluster's space amplification is " +
      "unknown, because nodes do not distinguish replicas from distinct keys.",
  ],
];

export function renderGlossary(): Markup {
  const items = GLOSSARY.map(([term, meaning]) => {
    return html`<dt id="${toAnchor(term)}">${term}</dt><dd>${meaning}</dd>`;
  });
  return html`<dl>${items}</dl>`;
}

export function renderTermLink(term: string, text = "Why?"): Markup {
  return html`<a href="#${toAnchor(term)}">${text}</a>`;
}

function toAnchor(term: string): string {
  return `term-${term.toLowerCase().replace(/\W+/g, "-")}`;
}
