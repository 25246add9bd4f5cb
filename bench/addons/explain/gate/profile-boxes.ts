// Reduces a profile to "boxes": the units that the gate compares between two versions. A box is a
// function of the program, garbage collection, native code, or waiting.

import type { GateSuspect } from "../../../../reports/model/commands/gate.ts";
import type { Profile, ProfiledFunction } from "../../../../reports/model/explanation.ts";

export interface Box extends Pick<GateSuspect, "kind" | "name" | "file" | "line" | "otherLines"> {
  /** Identifies the box in both versions. It omits the line, which an edit shifts. */
  readonly key: string;
  /** The time per operation. */
  readonly timeNs: number;
}

type Owner = Omit<Box, "timeNs">;

const GC: Owner = { key: "gc", kind: "gc", name: "garbage collection" };
const NATIVE: Owner = { key: "native", kind: "native", name: "native code" };
const WAITING: Owner = { key: "waiting", kind: "waiting", name: "waiting" };

const OTHER_LINE_SHARE_MIN = 0.05;

/**
 * Returns the boxes by key. The time of built-ins, of Node's own code and of native calls is
 * charged to the nearest calling function of the program, because that is the code to change.
 *
 * @param caller the key of a function; only the stacks that contain it are then counted
 */
export function collectBoxes(profile: Profile, caller?: string): Map<string, Box> {
  const functions = profile.functions.map(toOwner);
  const times = new Map<Owner, number>();
  for (const { frames } of profile.threads) {
    const stacks: { owner: Owner | undefined; isCounted: boolean }[] = [];
    for (const frame of frames) {
      const parent = stacks[frame.parent];
      const owner = functions[frame.function] ?? parent?.owner;
      const isCounted = caller === undefined || owner?.key === caller || !!parent?.isCounted;
      stacks.push({ owner, isCounted });
      const { name, layer } = profile.functions[frame.function]!;
      // The wait for a core depends on other processes, not on the version.
      if (!isCounted || name === "(waiting for a core)") continue;
      const box = owner ?? (layer === "waiting" ? WAITING : NATIVE);
      times.set(box, (times.get(box) ?? 0) + frame.selfNs);
    }
  }
  const boxes = new Map<string, Box>();
  // Several functions may have one name in one file. The most expensive one provides the line.
  for (const [owner, timeNs] of [...times].sort(([, a], [, b]) => b - a)) {
    const known = boxes.get(owner.key);
    if (known === undefined) {
      boxes.set(owner.key, { ...owner, timeNs });
      continue;
    }
    const { line } = owner;
    const isListed = line && line !== known.line && timeNs >= OTHER_LINE_SHARE_MIN * known.timeNs;
    const lines = isListed && { otherLines: [...(known.otherLines ?? []), line] };
    boxes.set(owner.key, { ...known, ...lines, timeNs: timeNs + known.timeNs });
  }
  return boxes;
}

/** Returns undefined for code whose time is charged to its caller. */
function toOwner({ name, file, line, layer }: ProfiledFunction): Owner | undefined {
  if (layer === "gc") return GC;
  if (file === undefined || file.startsWith("node:")) return undefined;
  return { key: JSON.stringify([name, file]), kind: "function", name, file, ...(line && { line }) };
}
