// Finds the samples that lie in Atomics.wait. V8 gives that call no frame of its own, but counts
// the samples of its caller by line (observed on Node 26), so the source identifies them.

import fs from "node:fs";
import type { CpuProfile } from "./cpu-profile.ts";

/** A longer line is minified code, whose samples may belong to anything on it. */
const LINE_LENGTH_MAX = 200;

/** Returns, by node id, the share of the node's samples on lines that call Atomics.wait. */
export function findWaitShares(profile: CpuProfile): Record<number, number> {
  const linesByUrl = new Map<string, ReadonlySet<number>>();
  const shares: Record<number, number> = {};
  for (const { id, callFrame, positionTicks } of profile.nodes) {
    if (positionTicks === undefined) continue;
    const lines = linesByUrl.getOrInsertComputed(callFrame.url, () => findWaitLines(callFrame.url));
    let waitTicks = 0;
    let allTicks = 0;
    for (const { line, ticks } of positionTicks) {
      allTicks += ticks;
      if (lines.has(line)) waitTicks += ticks;
    }
    if (waitTicks > 0) shares[id] = waitTicks / allTicks;
  }
  return shares;
}

function findWaitLines(url: string): Set<number> {
  if (!url.startsWith("file:") && !url.startsWith("/")) return new Set();
  try {
    const lines = fs.readFileSync(url.startsWith("/") ? url : new URL(url), "utf8").split("\n");
    const isWait = (text: string) =>
      text.length <= LINE_LENGTH_MAX && text.includes("Atomics.wait(");
    return new Set(lines.flatMap((text, at) => (isWait(text) ? [at + 1] : [])));
  } catch {
    // Without the source, the wait is still reported, but not under its caller.
    return new Set();
  }
}
