// The samples of one thread, in the .cpuprofile format of V8.
// https://chromedevtools.github.io/devtools-protocol/tot/Profiler/#type-Profile

export interface CallFrame {
  readonly functionName: string;
  readonly scriptId: string;
  readonly url: string;
  /** 0-based, or -1 if unknown. */
  readonly lineNumber: number;
  readonly columnNumber: number;
}

export interface ProfileNode {
  readonly id: number;
  readonly callFrame: CallFrame;
  readonly children?: readonly number[];
  /** The samples of this node by 1-based line. */
  readonly positionTicks?: readonly { readonly line: number; readonly ticks: number }[];
}

/** Times are in microseconds. The first node is the root, and a node follows its parent. */
export interface CpuProfile {
  readonly nodes: readonly ProfileNode[];
  readonly startTime: number;
  readonly endTime: number;
  readonly samples: readonly number[];
  /** For each sample, the time since the previous one. */
  readonly timeDeltas: readonly number[];
}

export interface ThreadProfile {
  /** `main`, or for example `worker 1`. */
  readonly name: string;
  /** Absent if a worker ended before its CPU time was read, which cannot happen on Linux. */
  readonly cpuNs?: number;
  readonly profile: CpuProfile;
  /** By node id, the share (0 to 1) of the node's samples that lie in a call of Atomics.wait. */
  readonly waitShares: Readonly<Record<number, number>>;
}

/** The measured part of one process, as plain JSON data. */
export interface ProcessProfile {
  readonly name: string;
  /** The CPU time of all threads, without that of V8's sampler threads where it is known. */
  readonly cpuNs: number;
  /** The main thread is the first. The list is empty if the process could not be profiled. */
  readonly threads: readonly ThreadProfile[];
  readonly notes: readonly string[];
}

export const SAMPLING_INTERVAL_US = 500;

/** The names of Node's C++ functions behind `fs.fsyncSync` and `fs.fdatasyncSync`. */
export const SYNC_CALL = /^(?:fsync|fdatasync)$/;

/**
 * Returns the part of the profile between two times, without the nodes that only occur outside it,
 * and without text that may hold a key or a value.
 */
export function cutProfile(profile: CpuProfile, fromUs: number, toUs: number): CpuProfile {
  const startTime = Math.round(Math.max(fromUs, profile.startTime));
  const endTime = Math.max(startTime, Math.round(Math.min(toUs, profile.endTime)));
  const samples: number[] = [];
  const timeDeltas: number[] = [];
  let timeUs = profile.startTime;
  let previousUs = startTime;
  for (const [index, id] of profile.samples.entries()) {
    if (previousUs === endTime) break;
    timeUs += profile.timeDeltas[index] ?? 0;
    // V8 records a few samples out of order. They cover no time.
    if (timeUs <= previousUs) continue;
    const untilUs = Math.min(timeUs, endTime);
    samples.push(id);
    timeDeltas.push(untilUs - previousUs);
    previousUs = untilUs;
  }
  const nodes = keepSampledNodes(profile.nodes, samples);
  return { nodes, startTime, endTime, samples, timeDeltas };
}

function keepSampledNodes(nodes: readonly ProfileNode[], samples: readonly number[]) {
  const keptIds = new Set(samples);
  const kept: ProfileNode[] = [];
  for (const node of nodes.toReversed()) {
    const children = (node.children ?? []).filter((id) => keptIds.has(id));
    if (children.length === 0 && !keptIds.has(node.id) && node !== nodes[0]) continue;
    keptIds.add(node.id);
    kept.push({ id: node.id, callFrame: removeData(node.callFrame), children });
  }
  return kept.reverse();
}

/** V8 names a regular expression after its pattern, and a data: URL contains its whole source. */
function removeData(frame: CallFrame): CallFrame {
  if (frame.functionName.startsWith("RegExp: ")) {
    return { ...frame, functionName: "(regular expression)" };
  }
  return /^(?:data|blob):/i.test(frame.url) ? { ...frame, url: "[inline module]" } : frame;
}

export function nameThread(processName: string, threadName: string): string {
  return processName === "" || processName === "main" ? threadName : `${processName} ${threadName}`;
}
