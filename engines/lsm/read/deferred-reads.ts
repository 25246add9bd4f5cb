// Finishes the gets whose reads the device has begun, in the next turn of the event loop.
//
// Until then, other callers begin their reads. Each get finishes with a read that waits for what is
// left, so a turn waits about as long as for a single read. No thread takes part, so the reads
// neither pay for waking one, nor delay the syncs that run on libuv's four threads.
//
// Invariants:
//  I1. A deferred get holds its version, which keeps the files open and the result unchanged.

import type { MaybePromise } from "../../engine.ts";
import { runInNextTurn } from "../../storage/machine.ts";
import type { TreeVersion } from "../version.ts";

type Value = Uint8Array | undefined;

interface DeferredGet {
  readonly version: TreeVersion;
  readonly finish: () => MaybePromise<Value>;
  readonly resolve: (value: MaybePromise<Value>) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * A single caller gains nothing from deferring, and loses a tenth of its rate. So after this many
 * deferred gets in a row that had no company, `PLAIN_GETS` gets wait for their reads.
 */
const LONELY_GETS_MAX = 8;
const PLAIN_GETS = 256;

export class DeferredReads {
  #pending: DeferredGet[] = [];
  #lonelyGets = 0;
  #plainGetsLeft = 0;

  get isEmpty(): boolean {
    return this.#pending.length === 0;
  }

  /** Call when a get begins. Returns whether it should be deferred rather than wait. */
  admit(): boolean {
    if (this.#pending.length > 0) this.#lonelyGets = 0;
    if (this.#plainGetsLeft === 0) return true;
    this.#plainGetsLeft--;
    return false;
  }

  add(version: TreeVersion, finish: DeferredGet["finish"]): Promise<Value> {
    if (this.#pending.length === 0) runInNextTurn(this.#finishAll);
    return new Promise((resolve, reject) => {
      this.#pending.push({ version: version.hold(), finish, resolve, reject });
    });
  }

  readonly #finishAll = (): void => {
    const gets = this.#pending;
    this.#pending = [];
    if (++this.#lonelyGets > LONELY_GETS_MAX) {
      this.#lonelyGets = 0;
      this.#plainGetsLeft = PLAIN_GETS;
    }
    for (const { version, finish, resolve, reject } of gets) {
      try {
        resolve(finish());
      } catch (error) {
        reject(error);
      } finally {
        version.release();
      }
    }
  };
}
