// The operations of the differential test. They are plain data, so that a list or any part of it
// can be replayed. Snapshots and cursors are kept in numbered slots. An operation on an empty slot
// does nothing, so every sublist of a valid list is valid too.

import { formatBytesPreview } from "../../../engines/conformance/expect.ts";

export interface Write {
  readonly key: Uint8Array;
  /** Undefined for a delete. */
  readonly value: Uint8Array | undefined;
}

/** The options of a scan as in ScanOptions, without the snapshot, which is given as a slot. */
export interface Range {
  readonly gt?: Uint8Array;
  readonly gte?: Uint8Array;
  readonly lt?: Uint8Array;
  readonly lte?: Uint8Array;
  readonly reverse: boolean;
  readonly limit: number;
  readonly keysOnly: boolean;
}

export type Operation =
  /**
   * `single` awaits each write before the next; `tick` issues all in one tick, then awaits them.
   */
  | {
      readonly kind: "write";
      readonly how: "single" | "tick" | "batch";
      readonly writes: readonly Write[];
    }
  | ({
      readonly kind: "get";
      readonly how: "get" | "getMany";
      readonly keys: readonly Uint8Array[];
    } & SnapshotSlot)
  | ({ readonly kind: "scan"; readonly range: Range } & SnapshotSlot)
  | ({ readonly kind: "openCursor"; readonly slot: number; readonly range: Range } & SnapshotSlot)
  /** Reads the next `records` records from the cursor, or fewer at its end. */
  | { readonly kind: "take"; readonly slot: number; readonly records: number }
  | { readonly kind: "closeCursor"; readonly slot: number }
  | { readonly kind: "openSnapshot"; readonly slot: number }
  | { readonly kind: "closeSnapshot"; readonly slot: number }
  | { readonly kind: "flush" }
  /** `during` holds the writes that are issued while the operation runs. */
  | { readonly kind: "compact"; readonly during: readonly Write[] }
  | { readonly kind: "checkpoint"; readonly during: readonly Write[] }
  | { readonly kind: "verify" }
  /**
   * `close` closes cursors and snapshots, then the engine. `closeEngineOnly` leaves them open.
   * `kill` closes nothing and leaves the files as the kernel has them; it acts like `close` if the
   * variant cannot be killed.
   */
  | {
      readonly kind: "reopen";
      readonly how: "close" | "closeEngineOnly" | "kill";
      /**
       * Selects the variant (set of engine options) to reopen with, modulo the number of variants.
       */
      readonly variant: number;
    };

interface SnapshotSlot {
  /** The slot of the snapshot to read from. If the slot is empty, the current state is read. */
  readonly snapshot: number | undefined;
}

/** Describes the operation in one line, with enough detail to write a regression test from it. */
export function describeOperation(operation: Operation): string {
  const parts: string[] = [operation.kind];
  for (const [name, value] of Object.entries(operation)) {
    if (name === "kind" || value === undefined) continue;
    if (name === "writes" || name === "during") parts.push(...describeWrites(value as Write[]));
    else if (name === "keys") parts.push(...(value as Uint8Array[]).map(formatBytesPreview));
    else if (name === "range") parts.push(describeRange(value as Range));
    else parts.push(`${name}=${String(value)}`);
  }
  return parts.join(" ");
}

function describeWrites(writes: readonly Write[]): string[] {
  return writes.map(({ key, value }) =>
    value === undefined
      ? `delete ${formatBytesPreview(key)};`
      : `put ${formatBytesPreview(key)} = ${formatBytesPreview(value)};`,
  );
}

function describeRange(range: Range): string {
  const parts = Object.entries(range).map(([name, value]) =>
    value instanceof Uint8Array
      ? `${name}=${formatBytesPreview(value)}`
      : `${name}=${String(value)}`,
  );
  return `{${parts.join(" ")}}`;
}
