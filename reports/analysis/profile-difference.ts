// Finds the activities in which the profiles of two stores differ.
//
//  1. Only the thread that sends the load counts. In a closed loop, its wall time per operation is
//     the inverse of the throughput, and other threads matter only as far as they make it wait.
//  2. Each stack belongs to one activity. The probes of `--explain` belong to none.
//  3. A native engine reads, writes and waits inside its calls. If either store is one, all
//     activities of an engine are therefore compared as their sum.
//  4. A difference counts if it exceeds the sampling error, corrected for the number of activities.

import type { Profile, ProfiledFunction } from "../model/explanation.ts";
import { DEFAULT_ERROR_RATE } from "./statistics/compare.ts";
import { quantileOfNormal } from "./statistics/distributions.ts";

const ENGINE_ACTIVITIES = ["script", "read", "write", "sync", "native", "idle"] as const;
const ACTIVITIES = [...ENGINE_ACTIVITIES, "gc", "harness", "cluster", "loop", "core"] as const;

/** `engine` is the sum of step 3. */
export type Activity = (typeof ACTIVITIES)[number] | "engine";

/** A smaller share of a thread's time, or of a difference, is not worth a mention. */
export const NOTABLE_SHARE = 0.1;

/** The first pattern that matches a function's name gives its activity, and that of its callees. */
const NAMED_ACTIVITIES: readonly (readonly [RegExp, Activity])[] = [
  [/^read\w* \(node:(?:internal\/)?fs/, "read"],
  [/^(?:write|append)\w* \(node:(?:internal\/)?fs/, "write"],
  [/^f(?:data)?sync(?:Sync \(node:fs\))?$/, "sync"],
  [/^\(garbage collector\)$/, "gc"],
  [/^\(native call\)$/, "native"],
  [/^\((?:idle|waiting in Atomics\.wait)\)$/, "idle"],
  [/^\(waiting for a core\)$/, "core"],
  [/^\(program\)$/, "loop"],
];

interface Stack {
  readonly activity: Activity;
  /** The innermost function that has a file. */
  readonly owner: ProfiledFunction | undefined;
  readonly isProbe: boolean;
  readonly selfNs: number;
}

export interface ActivityDifference {
  readonly activity: Activity;
  /** Per operation; negative if the slower store spends less time in it. */
  readonly extraNs: number;
  /** The function that accounts for more than half of the extra time in JavaScript. */
  readonly owner?: ProfiledFunction | undefined;
}

export interface ProfileDifference {
  readonly extraNs: number;
  /** In descending order of `extraNs`. */
  readonly parts: readonly ActivityDifference[];
  /** For the slower and the faster store, whether it is a native engine. */
  readonly isOpaque: readonly boolean[];
  /** Whether either waited much for a core. Such a wait in a native call looks like blocking. */
  readonly lacksCores: boolean;
}

export function compareProfiles(slower: Profile, faster: Profile): ProfileDifference {
  const sides = [slower, faster].map((profile) => {
    const stacks = listStacks(profile);
    const sampleNs = sumTime(stacks) / profile.threads[0]!.sampleCount;
    return { stacks: stacks.filter(({ isProbe }) => !isProbe), sampleNs };
  });
  const isNotable = (activity: Activity) =>
    sides.map(({ stacks }) => {
      const timeNs = sumTime(stacks.filter((stack) => stack.activity === activity));
      return timeNs > NOTABLE_SHARE * sumTime(stacks);
    });
  const isOpaque = isNotable("native");
  const merged: readonly Activity[] = isOpaque.includes(true) ? ENGINE_ACTIVITIES : [];
  const getActivity = ({ activity }: Stack) => (merged.includes(activity) ? "engine" : activity);
  const critical = quantileOfNormal(DEFAULT_ERROR_RATE / ACTIVITIES.length);
  /** Returns 0 within the sampling error. A count of samples has a variance of at most itself. */
  const measureExtraNs = (isIncluded: (stack: Stack) => boolean) => {
    const times = sides.map(({ stacks }) => sumTime(stacks.filter(isIncluded)));
    const errors = sides.map(({ sampleNs }, i) => Math.sqrt((times[i]! + sampleNs) * sampleNs));
    const extraNs = times[0]! - times[1]!;
    return Math.abs(extraNs) > critical * Math.hypot(...errors) ? extraNs : 0;
  };
  const extraNs = sumTime(sides[0]!.stacks) - sumTime(sides[1]!.stacks);
  const parts = [...ACTIVITIES, "engine" as const].flatMap((activity): ActivityDifference[] => {
    const partNs = measureExtraNs((stack) => getActivity(stack) === activity);
    if (Math.abs(partNs) <= NOTABLE_SHARE * Math.abs(extraNs)) return [];
    if (activity !== "script" || partNs < 0) return [{ activity, extraNs: partNs }];
    const owner = slower.functions.find(({ name, file }) => {
      const isOwn = ({ owner }: Stack) => owner?.name === name && owner.file === file;
      return measureExtraNs((stack) => stack.activity === activity && isOwn(stack)) > partNs / 2;
    });
    return [{ activity, extraNs: partNs, owner }];
  });
  parts.sort((a, b) => b.extraNs - a.extraNs);
  return { extraNs, parts, isOpaque, lacksCores: isNotable("core").includes(true) };
}

function sumTime(stacks: readonly Stack[]): number {
  return stacks.reduce((sum, { selfNs }) => sum + selfNs, 0);
}

function listStacks({ functions, threads }: Profile): Stack[] {
  const stacks: Stack[] = [];
  for (const { parent, function: index, selfNs } of threads[0]!.frames) {
    const caller = stacks[parent];
    const own = functions[index] ?? { name: "", layer: "harness", selfNs };
    const named = NAMED_ACTIVITIES.find(([pattern]) => pattern.test(own.name))?.[1];
    const byLayer = own.layer === "harness" || own.layer === "cluster" ? own.layer : "script";
    const hasFile = own.file !== undefined;
    stacks.push({
      activity: named ?? (hasFile ? byLayer : (caller?.activity ?? "loop")),
      owner: hasFile ? own : caller?.owner,
      isProbe: caller?.isProbe === true || own.name.endsWith("(only with --explain)"),
      selfNs,
    });
  }
  return stacks;
}
