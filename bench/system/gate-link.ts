// The link to the `gate ab` that has started this process. The gate runs two versions of ringbench
// at once, and grants the machine to one of them at a time
// (methods/gate/alternation/slice-arbiter.ts).
//
// The gate may be of another release. It knows by the presence of this file that a version speaks
// the protocol, so the file keeps its path, and the messages only gain optional fields.
//
// Invariant:
// I1. A version does nothing between a request and its grant. From its start, and from each grant,
//     it runs until its next request or its exit.

/** Holds a `GateOrder` as JSON. */
export const GATE_VARIABLE = "RINGBENCH_GATE";

export interface GateOrder {
  /** The gate's process, since all descendants inherit the variable. */
  readonly pid: number;
  /** Whether an earlier run has checked the engines, so that this one only measures. */
  readonly isChecked: boolean;
}

export interface SliceRequest {
  /** Counts the preparations and measurements so far. The version that is behind goes first. */
  readonly stage: number;
  /** Whether nothing is timed, so that both versions may run at once. */
  readonly isUntimed: boolean;
  /** The core on which the last slice ended (methods/gate/slices/same-core.ts). */
  readonly core?: number | undefined;
}

export type SliceGrant = Pick<SliceRequest, "core">;

/** Returns undefined unless a gate has started this process. */
export function readGateOrder(): GateOrder | undefined {
  const order = JSON.parse(process.env[GATE_VARIABLE] || "{}") as GateOrder;
  return order.pid === process.ppid ? order : undefined;
}

export class GateLink {
  #finishedRuns = 0;
  #core: number | undefined;

  /** Returns undefined unless the gate wants to interleave this version with another. */
  static connect(): GateLink | undefined {
    return readGateOrder() && process.connected ? new GateLink() : undefined;
  }

  /** Both versions load their modules at once, but a command may measure before its first slice. */
  async waitForStart(): Promise<void> {
    await this.#request({ stage: -1, isUntimed: false });
  }

  /**
   * Runs a slice of a run when the gate allows it. Slices must not overlap.
   *
   * @param isUntimed whether this is the first slice, which ends when the measured part begins
   */
  async runSlice<T extends { readonly done?: unknown; readonly core?: number | undefined }>(
    isUntimed: boolean,
    work: (core: number | undefined) => Promise<T>,
  ): Promise<T> {
    const stage = 2 * this.#finishedRuns + (isUntimed ? 0 : 1);
    const { core } = await this.#request({ stage, isUntimed, core: this.#core });
    try {
      const response = await work(isUntimed ? undefined : core);
      this.#core = response.core;
      if (response.done !== undefined) this.#finishedRuns++;
      return response;
    } finally {
      // Whatever follows may be a measurement that is not sliced.
      if (isUntimed) await this.#request({ stage, isUntimed: false });
    }
  }

  /** Without a gate there is nothing to wait for. */
  #request(request: SliceRequest): Promise<SliceGrant> {
    return new Promise((resolve) => {
      if (!process.connected) return resolve({});
      const onGrant = (grant: SliceGrant = {}) => {
        process.off("message", onGrant).off("disconnect", onGrant);
        resolve(grant);
      };
      process.on("message", onGrant).on("disconnect", onGrant);
      process.send!(request, () => {});
    });
  }
}
