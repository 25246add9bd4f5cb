// The list of targets, and the questions that the harness asks about one. To add a target, describe
// it in a file (target.ts), and list it here or in an add-on.

import assert from "node:assert";
import { createMissingAddonError } from "./addon-hooks.ts";
import { ADDONS } from "./addons.ts";
import type { RealTimeTarget, StoreTarget, Target } from "./target.ts";
import { ENGINE_TARGET } from "./targets/kinds/engine.ts";
import { PROCESS_TARGET } from "./targets/kinds/process.ts";
import { PROCESSES_TARGET } from "./targets/kinds/processes.ts";
import { REMOTE_TARGET } from "./targets/kinds/remote.ts";
import { SIM_TARGET } from "./targets/kinds/sim.ts";

/** The name of a target, as in experiment files and rows. */
export type TargetKind = string;

const TARGETS = new Map<TargetKind, Target>([
  ["engine", ENGINE_TARGET],
  ["sim", SIM_TARGET],
  ["process", PROCESS_TARGET],
  ["processes", PROCESSES_TARGET],
  ["remote", REMOTE_TARGET],
  ...ADDONS.flatMap(({ targets = {} }) => Object.entries(targets)),
]);

/** Returns the names of the targets that pass the test, by default of all. */
export function listTargets(test = (_target: Target, _name: TargetKind) => true): TargetKind[] {
  return [...TARGETS].filter(([name, target]) => test(target, name)).map(([name]) => name);
}

/** Throws UsageError if the target belongs to an add-on that is missing. */
export function getTarget(name: TargetKind): Target {
  const target = TARGETS.get(name);
  if (target === undefined) throw createMissingAddonError(`target ${name}`);
  return target;
}

export function getStoreTarget(name: TargetKind): StoreTarget {
  const target = getTarget(name);
  assert(target.place !== "nowhere", `target ${name} has no store`);
  return target;
}

export function getRealTimeTarget(name: TargetKind): RealTimeTarget {
  const target = getStoreTarget(name);
  assert(target.place !== "simulator", `target ${name} must run in a virtual-time thread`);
  return target;
}

/** Makes a question about a name, a run or a row. For an unknown target, the answer is no. */
function ask(test: (target: Target) => boolean) {
  return (subject: TargetKind | { readonly target?: TargetKind | undefined }): boolean => {
    const target = TARGETS.get(typeof subject === "string" ? subject : (subject.target ?? ""));
    return target !== undefined && test(target);
  };
}

/** Whether it is a single engine, which the clients call directly instead of sending requests. */
export const isEmbedded = ask(({ store }) => store === "engine");
/** Whether it is the server of another product. */
export const isDatabase = ask(({ store }) => store === "database");
/** Whether it calculates a metric without a store. */
export const isCalculated = ask(({ store }) => store === "none");
/** Whether it is a store in virtual time. */
export const isSimulated = ask(({ place }) => place === "simulator");
/** Whether the results are independent of machine load, so that runs can execute in parallel. */
export const isVirtual = ask(({ place }) => place === "simulator" || place === "nowhere");
/** Whether the store lives and dies with the process that sends the load. */
export const isInProcess = ask(({ place }) => place === "client");
/** Whether ringbench can start processes for the store. */
export const startsProcesses = ask(({ place }) => place === "children");
/** Whether it is already running, so that its settings and clocks are not ours. */
export const isAttached = ask(({ place }) => place === "elsewhere");
/** Whether the store brings its own engine, so that the run's engine means nothing. */
export const isForeign = ask(({ store, place }) => store === "database" || place === "elsewhere");

function hasNodesIn(...places: readonly Target["place"][]) {
  return ask(({ store, place }) => store === "cluster" && places.includes(place));
}

/** Whether ringbench starts nodes that run in real time. */
export const startsRealNodes = hasNodesIn("client", "children");
/** Whether ringbench starts a process for each node. */
export const startsNodeProcesses = hasNodesIn("children");
/** Whether each node has its own processor, and links that ringbench can delay. */
export const hasSeparateNodes = hasNodesIn("simulator", "children");
