// Encodes a scan with a range for native clients: `FLAG_EXTENDED` in protocol.h.

import { SeekFlag } from "../../../engines/drivers/driver-engine.ts";
import type { ScanOptions } from "../../../engines/engine.ts";
import { Scratch } from "../../../workloads/buffers.ts";
import type { ScanRange } from "../../../workloads/workload.ts";
import { compareKeys } from "../checks/key-sample.ts";
import type { NativeOperation } from "./operation-queue.ts";
import { Flag } from "./protocol.ts";

export class RangeEncoder {
  readonly #value = new Scratch();
  /** The bytes beyond the longest key do not affect the order. */
  readonly #boundBytesMax: number;

  constructor(keyBytesMax: number) {
    this.#boundBytesMax = keyBytesMax + 1;
  }

  /** Completes the scan `next`, which is valid until the next call. */
  encode({ gte, lt, limit, reverse, keysOnly }: ScanRange, next: NativeOperation): void {
    const lower = this.#shorten(gte);
    const upper = lt && this.#shorten(lt);
    // A driver may rely on an upper bound that is above the lower one.
    const isEmpty = upper !== undefined && compareKeys(lower, upper) >= 0;
    const upperBytes = upper === undefined || isEmpty ? 0 : upper.length;
    this.#value.reserve(upperBytes + 1);
    const { bytes } = this.#value;
    if (upperBytes > 0) bytes.set(upper!);
    bytes[upperBytes] = (reverse ? SeekFlag.reverse : 0) | (keysOnly ? SeekFlag.keysOnly : 0);
    next.tag |= Flag.extended;
    next.key = lower;
    next.value = this.#value.view(upperBytes + 1);
    next.argument = isEmpty ? 0 : limit;
  }

  #shorten(bound: Uint8Array): Uint8Array {
    return bound.length > this.#boundBytesMax ? bound.subarray(0, this.#boundBytesMax) : bound;
  }
}

/** Returns the options of any scan, whose bounds are views of the arguments. */
export function decodeScan(gte: Uint8Array, value: Uint8Array, limit: number): ScanOptions {
  if (value.length === 0) return { gte, limit };
  const flags = value[value.length - 1]!;
  const reverse = (flags & SeekFlag.reverse) !== 0;
  const keysOnly = (flags & SeekFlag.keysOnly) !== 0;
  if (value.length === 1) return { gte, limit, reverse, keysOnly };
  return { gte, lt: value.subarray(0, -1), limit, reverse, keysOnly };
}
