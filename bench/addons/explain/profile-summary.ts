// Turns the samples of one or more processes into time per operation, by layer, function and stack.

import { sum } from "../../../engines/sum.ts";
import { formatCount } from "../../../reports/format.ts";
import {
  LAYERS,
  type Layer,
  type Profile,
  type ProfiledFunction,
  RELIABLE_SAMPLES_MIN,
} from "../../../reports/model/explanation.ts";
import { getPackageDir } from "../../system/package-info.ts";
import {
  type Folders,
  findOrigin,
  isExplainerCode,
  isLendingCode,
  nameFile,
  type Origin,
  renameAddonCalls,
} from "./code-origin.ts";
import {
  type CpuProfile,
  nameThread,
  type ProcessProfile,
  type ProfileNode,
  type ThreadProfile,
} from "./cpu-profile.ts";
import { divideThreadTime } from "./sample-times.ts";

const SAMPLE_COUNT_MIN = 100;
/** The margin is wide, because a longer run is much faster once V8 has compiled its code. */
const SAMPLE_COUNT_ADVISED = 8 * RELIABLE_SAMPLES_MIN;
const FRAME_COUNT_MAX = 1500;
const NATIVE_SHARE_NOTED = 0.2;
const NATIVE_CLIENTS_NOTE =
  "The engine's time is that of all native threads, including the clients' loops; the profile " +
  "can neither divide it into functions nor see them wait. The harness is their load generator.";
const TOO_SHORT = "The run is too short for a profile:";

/** One call stack. In the list of a thread, a stack follows its parent. */
interface Stack {
  readonly parent: Stack | undefined;
  readonly origin: Origin;
  readonly layer: Layer;
  selfNs: number;
  totalNs: number;
}

interface ThreadStacks {
  readonly name: string;
  readonly sampleCount: number;
  readonly stacks: readonly Stack[];
}

interface SummaryOptions {
  readonly operations: number;
  readonly hasInlining: boolean;
  /** If so, the JavaScript threads only generate the load, and native threads run the engine. */
  readonly hasNativeClients?: boolean;
  /** By default, the working directory and the folder of this package. */
  readonly folders?: Folders;
  readonly workloadFiles?: Folders["workloadFiles"];
}

interface ProfileSummary {
  readonly profile?: Profile;
  readonly notes: string[];
  readonly operationsNeeded?: number;
  /** The .cpuprofile document of each thread that has samples. */
  readonly files: readonly { readonly thread: string; readonly text: string }[];
}

/** The first process must be the one that runs the load: only its main thread can be `waiting`. */
export function summarizeProfiles(
  recorded: readonly ProcessProfile[],
  options: SummaryOptions,
): ProfileSummary {
  const processes = recorded.map((each) => ({
    ...each,
    threads: each.threads.map((thread) => ({
      ...thread,
      profile: renameAddonCalls(thread.profile),
    })),
  }));
  const { operations, hasInlining, hasNativeClients = false, workloadFiles } = options;
  const folders = options.folders ?? {
    workingDir: process.cwd(),
    packageDir: getPackageDir(),
    workloadFiles,
  };
  const notes = [...new Set(processes.flatMap((each) => each.notes))];
  const sampled = processes.flatMap(({ name, threads }) =>
    threads.map(({ profile, ...thread }) => ({ thread: nameThread(name, thread.name), profile })),
  );
  if (sampled.length === 0 && notes.length > 0) return { notes, files: [] };
  // Each thread is sampled separately, so the sum would grow with the number of idle threads.
  const sampleCount = Math.max(0, ...sampled.map(({ profile }) => profile.samples.length));
  if (operations <= 0)
    return { notes: [...notes, `${TOO_SHORT} it completed no operations.`], files: [] };
  const { note, ...advice } = checkLength(sampled[0]?.profile.samples.length ?? 0, operations);
  if (note !== undefined) notes.push(note);
  if (sampleCount < SAMPLE_COUNT_MIN) return { notes, files: [], ...advice };
  const threads = processes.flatMap((each, index) => {
    return buildThreads(each, { isFirst: index === 0, hasNativeClients, folders });
  });
  const marks = { hasInlining, ...(hasNativeClients && { hasNativeClients }) };
  const profile = { ...mergeThreads(threads, operations), ...marks };
  if (hasNativeClients) notes.push(NATIVE_CLIENTS_NOTE);
  const cpuNs = sum(LAYERS.map((layer) => (layer === "waiting" ? 0 : profile.layerNs[layer])));
  if (profile.layerNs.native > NATIVE_SHARE_NOTED * cpuNs) {
    const percent = Math.round((100 * profile.layerNs.native) / cpuNs);
    notes.push(
      `Native code takes ${percent} % of the CPU time. ` +
        "The profile cannot divide native calls or native threads into functions.",
    );
  }
  const files = sampled
    .filter((each) => each.profile.samples.length > 0)
    .map((each) => ({ thread: each.thread, text: formatFile(each.profile, folders) }));
  return { profile, notes, files, ...advice };
}

function checkLength(
  sampleCount: number,
  operations: number,
): { note?: string; operationsNeeded?: number } {
  if (sampleCount >= RELIABLE_SAMPLES_MIN) return {};
  const estimate = (operations * SAMPLE_COUNT_ADVISED) / Math.max(1, sampleCount);
  const step = 10 ** Math.max(0, Math.floor(Math.log10(estimate)) - 1);
  const operationsNeeded = Math.ceil(estimate / step) * step;
  const note =
    `${TOO_SHORT} it has ${sampleCount} of the ${RELIABLE_SAMPLES_MIN} samples that are ` +
    `needed. Let it measure about ${formatCount(operationsNeeded)} operations.`;
  return { note, operationsNeeded };
}

function formatFile(profile: CpuProfile, folders: Folders): string {
  const nodes = profile.nodes.map((node) => ({
    ...node,
    callFrame: { ...node.callFrame, url: nameFile(node.callFrame.url, folders) },
  }));
  return JSON.stringify({ ...profile, nodes });
}

function createStack(name: string, layer: Layer, selfNs: number, parent?: Stack): Stack {
  return { parent, origin: { name }, layer, selfNs, totalNs: 0 };
}

interface ProcessOptions {
  readonly isFirst: boolean;
  readonly hasNativeClients: boolean;
  readonly folders: Folders;
}

function buildThreads(profile: ProcessProfile, options: ProcessOptions): ThreadStacks[] {
  const { isFirst, hasNativeClients, folders } = options;
  const threads = profile.threads.map((thread, index) => {
    const mainLayer = isFirst ? "harness" : "cluster";
    const stacks = buildStacks(thread, {
      folders,
      outerLayer: index === 0 ? mainLayer : undefined,
      // No operation waits while the generator of native clients is idle.
      hasWaiting: isFirst && index === 0 && !hasNativeClients,
      isGenerator: hasNativeClients,
    });
    const name = nameThread(profile.name, thread.name);
    return { name, sampleCount: thread.profile.samples.length, stacks };
  });
  const running = threads.flatMap(({ stacks }) => stacks.filter((s) => s.layer !== "waiting"));
  const threadsNs = sum(running.map((stack) => stack.selfNs));
  if (threadsNs >= profile.cpuNs) {
    // The threads are read at slightly different times, and the time of some may be an estimate.
    for (const stack of running) stack.selfNs *= profile.cpuNs / (threadsNs || 1);
    return threads;
  }
  const layer = hasNativeClients ? "engine" : "native";
  const stacks = [createStack("(native threads)", layer, profile.cpuNs - threadsNs)];
  return [...threads, { name: nameThread(profile.name, "native threads"), sampleCount: 0, stacks }];
}

interface StackOptions {
  readonly folders: Folders;
  /** The layer of Node's own code that has no caller; by default, the thread's largest layer. */
  readonly outerLayer: Layer | undefined;
  readonly hasWaiting: boolean;
  /** Whether the thread serves native clients, so that all but its lent time is the harness. */
  readonly isGenerator: boolean;
}

interface Caller {
  readonly parent: Stack;
  readonly callerLayer: Layer;
  readonly isExplaining: boolean;
  readonly isLending: boolean;
}

function buildStacks(thread: ThreadProfile, options: StackOptions): Stack[] {
  const { nodes } = thread.profile;
  const origins = new Map(nodes.map((node) => [node, findOrigin(node.callFrame, options.folders)]));
  const isNativeCall = (node: ProfileNode) =>
    node.callFrame.url === "" && origins.get(node)?.layer === "native";
  const times = divideThreadTime(thread, isNativeCall);
  const readCpuNs = (node: ProfileNode) => times.byNode.get(node.id)?.cpuNs ?? 0;
  const sumLayer = (layer: Layer) =>
    sum(nodes.filter((node) => origins.get(node)?.layer === layer).map(readCpuNs));
  const outerLayer =
    options.outerLayer ??
    (["engine", "harness", "cluster"] as const).reduce((largest, layer) =>
      sumLayer(layer) > sumLayer(largest) ? layer : largest,
    );
  const program = createStack(
    "(program)",
    options.isGenerator ? "harness" : "native",
    times.loopNs,
  );
  const stacks = [program];
  const waits = [
    createStack("(idle)", "waiting", times.idleNs),
    createStack("(waiting for a core)", "waiting", times.preemptedNs),
  ];
  const callers = new Map<number, Caller>();
  for (const [node, origin] of [...origins].slice(1)) {
    const {
      parent,
      callerLayer = outerLayer,
      isExplaining,
      isLending,
    } = callers.get(node.id) ?? {};
    // The probes read the scheduler's statistics, which must not count as the store's native code.
    let layer = isExplaining ? "harness" : (origin.layer ?? callerLayer);
    if (options.isGenerator) layer = isLending && isNativeCall(node) ? "engine" : "harness";
    const isProgram = parent === undefined && origin.name === program.origin.name;
    const stack = isProgram ? program : { parent, origin, layer, selfNs: 0, totalNs: 0 };
    if (!isProgram) stacks.push(stack);
    stack.selfNs += readCpuNs(node);
    const call = isNativeCall(node) ? origin.name : "Atomics.wait";
    const waitName = isProgram ? "(waiting in native code)" : `(waiting in ${call})`;
    waits.push(createStack(waitName, "waiting", times.byNode.get(node.id)?.blockedNs ?? 0, stack));
    // JavaScript that native code calls back belongs to the code that made the native call.
    const caller = {
      parent: stack,
      callerLayer: layer === "native" ? callerLayer : layer,
      isExplaining: isExplaining || isExplainerCode(node.callFrame),
      isLending: isLendingCode(node.callFrame),
    };
    for (const id of node.children ?? []) callers.set(id, caller);
  }
  return options.hasWaiting ? [...stacks, ...waits] : stacks;
}

function mergeThreads(
  threads: readonly ThreadStacks[],
  operations: number,
): Omit<Profile, "hasInlining"> {
  const all = threads.flatMap(({ stacks }) => stacks);
  for (const stack of all.toReversed()) {
    stack.selfNs /= operations;
    stack.totalNs += stack.selfNs;
    if (stack.parent !== undefined) stack.parent.totalNs += stack.totalNs;
  }
  const used = all.filter((stack) => stack.totalNs > 0);
  const layerNs = Object.fromEntries(LAYERS.map((layer) => [layer, 0])) as Record<Layer, number>;
  for (const { layer, selfNs } of used) layerNs[layer] += selfNs;
  const { functions, indexes } = mergeFunctions(used);
  const shown = chooseShownStacks(used);
  return {
    layerNs,
    functions,
    threads: threads.map(({ name, sampleCount, stacks }) => ({
      name,
      sampleCount,
      frames: buildFrames(stacks, shown, indexes),
    })),
  };
}

function mergeFunctions(stacks: readonly Stack[]) {
  const groups = Map.groupBy(stacks, ({ origin }) =>
    JSON.stringify([origin.name, origin.file, origin.line]),
  );
  const merged = [...groups.values()].map((group) => {
    // One of Node's functions may be called from several layers, and is listed under the largest.
    const sumLayer = (layer: Layer) =>
      sum(group.filter((stack) => stack.layer === layer).map((stack) => stack.totalNs));
    const layer = LAYERS.reduce((most, each) => (sumLayer(each) > sumLayer(most) ? each : most));
    const selfNs = sum(group.map((stack) => stack.selfNs));
    const entry: ProfiledFunction = { ...(group[0] as Stack).origin, layer, selfNs };
    return { group, entry };
  });
  merged.sort((a, b) => b.entry.selfNs - a.entry.selfNs);
  const indexes = new Map(
    merged.flatMap(({ group }, index) => group.map((stack) => [stack, index] as const)),
  );
  return { functions: merged.map(({ entry }) => entry), indexes };
}

/**
 * Chooses the largest stacks. A parent is at least as large as its child and the sort is stable, so
 * the parents of a chosen stack are chosen too. Outermost frames have no parent to be folded into.
 */
function chooseShownStacks(stacks: readonly Stack[]): Set<Stack> {
  const outermost = stacks.filter((stack) => stack.parent === undefined);
  const inner = stacks.filter((stack) => stack.parent !== undefined);
  inner.sort((a, b) => b.totalNs - a.totalNs);
  const innerCount = Math.max(0, FRAME_COUNT_MAX - outermost.length);
  return new Set([...outermost, ...inner.slice(0, innerCount)]);
}

type Frame = Profile["threads"][number]["frames"][number];

function buildFrames(
  stacks: readonly Stack[],
  shown: ReadonlySet<Stack>,
  functionIndexes: ReadonlyMap<Stack, number>,
): Frame[] {
  const frames: Frame[] = [];
  const frameIndexes = new Map<Stack | undefined, number>();
  for (const stack of stacks) {
    const parent = frameIndexes.get(stack.parent) ?? -1;
    if (shown.has(stack)) {
      frameIndexes.set(stack, frames.length);
      frames.push({ parent, function: functionIndexes.get(stack) ?? 0, selfNs: stack.selfNs });
      continue;
    }
    frameIndexes.set(stack, parent);
    const frame = frames[parent];
    if (frame !== undefined) frame.selfNs += stack.selfNs;
  }
  return frames;
}
