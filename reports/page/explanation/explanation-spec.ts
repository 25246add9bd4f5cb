// The data that a page embeds for its flame graphs and its charts of slow operations. The scripts
// in `client/` import these types, so this file must not depend on Node.

export interface FlameFunction {
  readonly name: string;
  /** `file:line`, or empty for built-in and native code. */
  readonly location: string;
  readonly layer: string;
}

/** Times are per operation and include the callees. Only a comparison has `baseNs`. */
export type FlameFrame = readonly [depth: number, index: number, totalNs: number, baseNs?: number];

export interface FlameThread {
  readonly name: string;
  /** In depth-first order. The first frame is the thread itself, with the function index -1. */
  readonly frames: readonly FlameFrame[];
  /** The number of frames left out because they are too deep or too narrow. */
  readonly omittedCount: number;
}

export interface FlameSpec {
  readonly functions: readonly FlameFunction[];
  /** In descending order of CPU time, except that threads with a single box come last. */
  readonly threads: readonly FlameThread[];
}

/** `causeNs` follows the order of `causes`, with null for a cause that was not measured. */
export type Spike = readonly [startMs: number, durationNs: number, causeNs: (number | null)[]];

export interface SpikeSpec {
  readonly causes: readonly { readonly id: string; readonly name: string }[];
  readonly endMs: number;
  readonly spikes: readonly Spike[];
}
