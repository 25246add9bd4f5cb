// The shared memory through which decompress.ts and its thread take turns.

export type Compression = "gzip" | "zstd";

export const CHANNEL_DATA_BYTES = 2 ** 20;

/** These states say how to read the channel's data. The thread sets all but `reply`. */
export const ChannelState = {
  /** It is the thread's turn. After `needsInput`, the data is input; no data ends the input. */
  reply: 0,
  needsInput: 1,
  output: 2,
  complete: 3,
  truncated: 4,
  /** The archive is complete, but the input continues. */
  trailing: 5,
  /** The data is the message of the error. */
  failed: 6,
} as const;
export type ChannelState = (typeof ChannelState)[keyof typeof ChannelState];

export class DecompressChannel {
  readonly memory: SharedArrayBuffer;
  /** The state, and the length of the data. */
  readonly #header: Int32Array<SharedArrayBuffer>;
  readonly #data: Uint8Array;

  constructor(memory = new SharedArrayBuffer(8 + CHANNEL_DATA_BYTES)) {
    this.memory = memory;
    this.#header = new Int32Array(memory, 0, 2);
    this.#data = new Uint8Array(memory, 8);
  }

  /** Valid until the next `send`. */
  get data(): Uint8Array {
    return this.#data.subarray(0, this.#header[1]);
  }

  send(state: ChannelState, data: Uint8Array = new Uint8Array(0)): void {
    this.#data.set(data);
    this.#header[1] = data.length;
    Atomics.store(this.#header, 0, state);
    Atomics.notify(this.#header, 0);
  }

  /** Blocks while the channel is in `state`, and returns the new one; `state` on a timeout. */
  waitForChange(state: ChannelState, timeoutMs?: number): ChannelState {
    // A late notification of the previous turn may end the wait without a change.
    while (Atomics.wait(this.#header, 0, state, timeoutMs) === "ok");
    return Atomics.load(this.#header, 0) as ChannelState;
  }
}
