// The simple reference model with which all engines are compared. Snapshots and cursors are kept in
// numbered slots. The operations are documented in operation.ts.

import { Model, type ModelRecord } from "../../../engines/conformance/model.ts";
import type { Operation, Range, Write } from "./operation.ts";
import type { OperationOutput } from "./output.ts";

interface ModelCursor {
  readonly records: readonly ModelRecord[];
  readonly keysOnly: boolean;
  /** The slot of the snapshot that the cursor reads from. */
  readonly snapshot: number | undefined;
  at: number;
}

const EMPTY = new Uint8Array(0);

export class ModelSubject {
  readonly #state = new Model();
  readonly #snapshots = new Map<number, Model>();
  readonly #cursors = new Map<number, ModelCursor>();

  apply(operation: Operation): OperationOutput {
    switch (operation.kind) {
      case "write":
        return this.#write(operation.writes);
      case "get": {
        const state = this.#getState(operation.snapshot);
        return operation.keys.map((key) => state.get(key));
      }
      case "scan":
        return flattenRecords(
          this.#scanRecords(operation.range, operation.snapshot),
          operation.range.keysOnly,
        );
      case "openCursor":
        return this.#openCursor(operation.slot, operation.range, operation.snapshot);
      case "take": {
        const cursor = this.#cursors.get(operation.slot);
        if (cursor === undefined) return [];
        const taken = cursor.records.slice(cursor.at, cursor.at + operation.records);
        cursor.at += taken.length;
        return flattenRecords(taken, cursor.keysOnly);
      }
      case "closeCursor":
        this.#cursors.delete(operation.slot);
        return [];
      case "openSnapshot":
        this.#closeSnapshot(operation.slot);
        this.#snapshots.set(operation.slot, this.#state.copy());
        return [];
      case "closeSnapshot":
        this.#closeSnapshot(operation.slot);
        return [];
      case "compact":
        return this.#write(operation.during);
      case "checkpoint": {
        const contentsAtCall = flattenRecords(this.#state.records, false);
        this.#write(operation.during);
        return contentsAtCall;
      }
      case "reopen":
        this.#cursors.clear();
        this.#snapshots.clear();
        return flattenRecords(this.#state.records, false);
      default:
        return [];
    }
  }

  #write(writes: readonly Write[]): OperationOutput {
    for (const { key, value } of writes) {
      if (value === undefined) this.#state.delete(key);
      else this.#state.put(key, value);
    }
    return [];
  }

  #getState(slot: number | undefined): Model {
    return (slot === undefined ? undefined : this.#snapshots.get(slot)) ?? this.#state;
  }

  #scanRecords(range: Range, snapshot: number | undefined): ModelRecord[] {
    return this.#getState(snapshot).scan(range);
  }

  #openCursor(slot: number, range: Range, snapshot: number | undefined): OperationOutput {
    const records = this.#scanRecords(range, snapshot);
    this.#cursors.set(slot, { records, keysOnly: range.keysOnly, snapshot, at: 0 });
    return [];
  }

  /** Closes the snapshot's cursors first, because their behaviour without it is unspecified. */
  #closeSnapshot(slot: number): void {
    for (const [cursorSlot, { snapshot }] of this.#cursors) {
      if (snapshot === slot) this.#cursors.delete(cursorSlot);
    }
    this.#snapshots.delete(slot);
  }
}

function flattenRecords(records: readonly ModelRecord[], keysOnly: boolean): Uint8Array[] {
  return records.flatMap(({ key, value }) => [key, keysOnly ? EMPTY : value]);
}
