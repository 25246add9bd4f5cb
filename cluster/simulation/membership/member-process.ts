// A process with only the membership part of a node. It can be stalled, as by a long task on its
// event loop.

import { ClusterError } from "../../errors.ts";
import type { MembershipEvent } from "../../membership/events.ts";
import { Membership, type MembershipParts } from "../../membership/membership.ts";
import type { NodeId, NodeTimers, Runtime } from "../../runtime.ts";
import type { Process } from "../world/machine.ts";

/** The approximate size of real metadata: an epoch, a data centre and an address. */
const META_BYTES = 32;

interface MemberProcessOptions
  extends Pick<MembershipParts, "cluster" | "seeds" | "profile" | "detector"> {
  /** How far the process's wall clock is ahead of the true time. */
  readonly aheadMs: number;
  readonly onEvent: (event: MembershipEvent) => void;
  /** Called when the process has joined. */
  readonly onStart?: () => void;
  readonly onSend?: (bytes: number) => void;
  /** Called when the process receives the metadata of a node. */
  readonly onMeta?: (node: NodeId) => void;
}

export class MemberProcess implements Process {
  readonly membership: Membership;
  readonly #runtime: Runtime;
  readonly #pausable: Pausable;
  readonly #onStart: () => void;
  /** The version of the process's metadata. */
  #version = 0;
  /** The duration of the stall that begins after the next message is sent; 0 for none. */
  #nextPauseMs = 0;
  /** The time at which the member began to leave the cluster. */
  leftAtMs = Number.POSITIVE_INFINITY;
  /** The start and end of the last stall. The end is infinite while the stall lasts. */
  pausedAtMs = Number.NEGATIVE_INFINITY;
  resumedAtMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: Runtime, options: MemberProcessOptions) {
    const { aheadMs, onSend, onMeta, onStart = () => {}, ...rest } = options;
    this.#onStart = onStart;
    this.#runtime = runtime;
    this.#pausable = new Pausable(runtime);
    const { clock } = runtime;
    this.membership = new Membership({
      ...rest,
      dir: "/data",
      runtime: {
        ...runtime,
        timers: this.#pausable.timers,
        clock: { nowMs: () => clock.nowMs(), wallMs: () => clock.wallMs() + aheadMs },
      },
      send: (to, payload) => {
        onSend?.(payload.length);
        runtime.network.send(to, payload);
        if (this.#nextPauseMs > 0) this.#pause();
      },
      meta: () => this.meta,
      onMeta: (node) => onMeta?.(node),
    });
  }

  get meta(): Uint8Array {
    const text = `${this.#runtime.nodeId}/${this.#version}`;
    return new TextEncoder().encode(text.padEnd(META_BYTES, "."));
  }

  async start(): Promise<void> {
    await this.membership.start();
    this.#onStart();
    this.#pausable.receive((from, datagram) => {
      try {
        this.membership.receive(from, datagram);
      } catch (error) {
        if (!(error instanceof ClusterError) || error.code !== "CLUSTER_MESSAGE") throw error;
        // Counts malformed datagrams that were rejected, for coverage.
        this.#runtime.probes.mark("membership refused noise");
      }
    });
  }

  changeMeta(): void {
    this.#version++;
    this.membership.updateMeta();
  }

  leave(): void {
    this.leftAtMs = this.#runtime.clock.nowMs();
    void this.membership.leave();
  }

  /** Stalls the process for `forMs`, right after it sends its next message. */
  pauseAfterSend(forMs: number): void {
    this.#nextPauseMs = forMs;
  }

  /** Stalls the process after the current callback. */
  #pause(): void {
    const forMs = this.#nextPauseMs;
    this.#nextPauseMs = 0;
    const { clock } = this.#runtime;
    this.pausedAtMs = clock.nowMs();
    this.resumedAtMs = Number.POSITIVE_INFINITY;
    // The stall ends before the first pending callback.
    this.#pausable.pause(forMs, () => {
      this.resumedAtMs = clock.nowMs();
    });
  }
}

/**
 * Timers and datagrams that can be delayed by a stall. When the stall ends, pending callbacks run
 * as in Node: first all timers, then received messages.
 */
class Pausable {
  readonly #runtime: Runtime;
  readonly timers: NodeTimers;
  readonly #dueTimers: (() => void)[] = [];
  readonly #dueDatagrams: (() => void)[] = [];
  #isPaused = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.timers = {
      after: (delayMs, callback) => {
        let isCancelled = false;
        const run = (): void => {
          if (!isCancelled) callback();
        };
        const cancel = runtime.timers.after(delayMs, () => this.#runOrDefer(this.#dueTimers, run));
        return () => {
          isCancelled = true;
          cancel();
        };
      },
    };
  }

  receive(handler: (from: NodeId, datagram: Uint8Array) => void): void {
    this.#runtime.network.onDatagram((from, datagram) => {
      this.#runOrDefer(this.#dueDatagrams, () => handler(from, datagram));
    });
  }

  /** Begins a stall unless one is in progress. `onEnd` is called before the pending callbacks. */
  pause(forMs: number, onEnd: () => void): void {
    if (this.#isPaused) return;
    this.#isPaused = true;
    this.#runtime.timers.after(forMs, () => {
      this.#isPaused = false;
      onEnd();
      for (const run of this.#dueTimers.splice(0)) run();
      for (const run of this.#dueDatagrams.splice(0)) run();
    });
  }

  #runOrDefer(due: (() => void)[], run: () => void): void {
    if (this.#isPaused) due.push(run);
    else run();
  }
}
