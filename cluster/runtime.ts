// The interface between a node and its environment. No other code under cluster/ reads a clock,
// draws random numbers, sets a timer, or opens a file or a connection, so the same code runs in
// simulation and in production.

import type { FileSystem } from "../engines/storage/filesystem.ts";

/** The name of a node, unique in its cluster and stable across restarts. */
export type NodeId = string;

/** A seeded random number generator, such as the benchmark harness's. */
export interface RandomStream {
  /** Uniform over all 32-bit integers, signed. */
  nextInt32(): number;
  /** Uniform over [0, 1). */
  nextDouble(): number;
  /** Uniform over the integers 0 <= x < bound; `bound` is an integer from 1 to 2^53. */
  nextBelow(bound: number): number;
  /** Returns an independent, named stream; drawing from one does not affect the other. */
  split(label: string | number): RandomStream;
}

export interface NodeClock {
  /** Monotonic time in fractional milliseconds, from an arbitrary origin. */
  nowMs(): number;
  /** The node's wall clock, in milliseconds since 1970; it may be wrong, and may jump. */
  wallMs(): number;
}

export interface NodeTimers {
  /** Calls `callback` once, after at least `delayMs` (0 or more). Returns a cancel function. */
  after(delayMs: number, callback: () => void): () => void;
}

/** A datagram arrives intact or not at all. It may arrive late, twice, or out of order. */
export interface NodeNetwork {
  /** Never throws for an unreachable peer. The bytes must not be changed afterwards. */
  send(to: NodeId, datagram: Uint8Array): void;
  /**
   * Replaces the handler; without one, datagrams are dropped. `waitedMs` is the queuing delay of
   * the datagram, if the network measures it.
   */
  onDatagram(handler: (from: NodeId, datagram: Uint8Array, waitedMs?: number) => void): void;
  /** Undefined if the network has no connections, so that only timeouts reveal a failed node. */
  readonly connections?: NetworkConnections | undefined;
}

interface NetworkConnections {
  /** Returns the one-way delay to a node in ms, if it is known, and otherwise 0. */
  getOneWayMs(node: NodeId): number;
  /**
   * Replaces the handler that is called when the connection to a node breaks or cannot be opened.
   * It may be called repeatedly for one outage, but never within `send`.
   */
  onLost(handler: (node: NodeId) => void): void;
  /** Whether the queue for a node or client is full, so that only small datagrams are accepted. */
  isCongested?(peer: NodeId): boolean;
}

/** Hooks for simulation tests: they record which code paths run, and make rare paths frequent. */
export interface NodeProbes {
  /**
   * Occasionally returns true in a simulation that enables this call site, to force a rare path,
   * like FoundationDB's BUGGIFY. Always false in production.
   */
  buggify(site: string): boolean;
  /** Records that a code path was reached, so that tests can check their coverage. */
  mark(name: string): void;
  /**
   * Returns true only in a simulation that has deliberately injected ("planted") the named bug, to
   * verify that its checkers detect it.
   */
  isPlanted(bug: string): boolean;
}

/** What a coordinator can wait for. A `write` or `read` goes to another node. */
export type QuorumStep =
  | ("local write" | "forwarded write" | "write" | "timed-out write")
  | (
      | "local read"
      | "read"
      | "digest"
      | "second round of a read"
      | "read repair"
      | "timed-out read"
    );

/** Records what one request waits for. It must not affect the request. */
export interface RequestTrace {
  /** States that the request has waited for these replicas since its start or the last call. */
  endWait(replicas: readonly NodeId[], step: QuorumStep): void;
  /** Called when the request has succeeded or timed out. */
  finish(): void;
}

/** Returns a trace for a read or write that begins now, or undefined to ignore the request. */
export type RequestTracer = (coordinator: NodeId) => RequestTrace | undefined;

/** Observes the frames on the streams of a process. It may block the thread. */
export interface FrameObserver {
  /** Called after the datagrams of a frame have been handled. */
  onReceived(frame: Uint8Array): void;
  /** Called for each frame to send. It leaves after the microtasks that this call queues. */
  onSent(frame: Uint8Array): void;
}

/** Divides the thread of a node between requests and background work (repair/pacer.ts). */
export interface BackgroundPacer {
  /** Resolves when the caller may do about a millisecond of background work. */
  waitForTurn(): Promise<void>;
  /** An estimate of how long a caller would wait. */
  readonly backlogMs: number;
}

/** The environment of one incarnation of a node, from its start until it stops or crashes. */
export interface Runtime {
  readonly nodeId: NodeId;
  readonly clock: NodeClock;
  readonly timers: NodeTimers;
  readonly random: RandomStream;
  readonly files: FileSystem;
  readonly network: NodeNetwork;
  readonly probes: NodeProbes;
  /**
   * Runs the callback after pending I/O, and its microtasks before the next callback, like
   * `setImmediate`. Undefined in virtual time, where computation takes no time.
   */
  readonly nextTurn?: ((callback: () => void) => void) | undefined;
  /** A node sets this for its components. */
  readonly pacer?: BackgroundPacer | undefined;
  /** Set only in profiled runs. */
  readonly traceRequest?: RequestTracer | undefined;
  /** Set only in processes whose CPU time is metered. */
  readonly frameObserver?: FrameObserver | undefined;
}
