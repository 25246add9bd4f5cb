// Divides one scan of a whole store into operations for a native client, as db_bench's readseq and
// readreverse need it. The client keeps the cursor, and the scan can pause between two operations.

import { SeekFlag } from "../../../engines/drivers/driver-engine.ts";
import { CHUNK_BYTES, CHUNK_RECORDS } from "../../../engines/native/native-engine.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import { CheckedEngine } from "../checks/checked-engine.ts";
import type { ScanCheck } from "../checks/scan-check.ts";
import type { NativeOperation } from "./operation-queue.ts";
import { Action, Flag, OWN_TAG_SHIFT } from "./protocol.ts";
import type { ResultDetails } from "./result-lane.ts";
import { copyChunk } from "./sample-replay.ts";

/** A chunk has two offsets for each record (`rb_next` in ringbench_driver.h). */
const OFFSETS_BYTES = 8;
const TAG = Action.continueScan | Flag.details | (OperationKind.scan << OWN_TAG_SHIFT);

export interface ScanPlan {
  readonly reverse: boolean;
  readonly keysOnly?: boolean;
  readonly limit: number;
  /** The usual size of a key and its value. */
  readonly recordBytes: number;
}

export class ScanSource {
  readonly limit: number;
  /** Whether the client has reached the end of the store, or an error. */
  hasEnded = false;
  /** The error that has ended the scan. */
  failure: Error | undefined;
  readonly #flags: Uint8Array;
  readonly #chunkRecords: number;
  readonly #check: ScanCheck | undefined;
  #rowCount = 0;
  /** Whether the check has seen the last key that was read. */
  #isCheckCurrent = true;

  /** @param engine the driver, or its `CheckedEngine` */
  constructor(engine: object, { reverse, keysOnly = false, limit, recordBytes }: ScanPlan) {
    this.limit = limit;
    this.#flags = Uint8Array.of(
      (reverse ? SeekFlag.reverse : 0) | (keysOnly ? SeekFlag.keysOnly : 0),
    );
    const fitting = Math.floor(CHUNK_BYTES / (recordBytes + OFFSETS_BYTES));
    this.#chunkRecords = Math.max(1, Math.min(CHUNK_RECORDS, fitting));
    const options = { reverse, keysOnly, limit };
    const isChecked = engine instanceof CheckedEngine && engine.wantsScan(options);
    this.#check = isChecked ? engine.beginScanCheck(options) : undefined;
  }

  /** Fills in `next`, and returns the number of records that it asks for. */
  draw(recordsMax: number, next: NativeOperation): number {
    next.tag = TAG;
    next.key = this.#flags;
    next.argument = Math.min(recordsMax, this.#chunkRecords);
    return next.argument;
  }

  /** Evaluates the next result that has no error. */
  complete(details: ResultDetails, rows: number): void {
    if (this.hasEnded) return;
    if (this.#rowCount === 0) {
      const chunk = copyChunk(details);
      this.#check?.addChunk(chunk);
      this.#check?.skipRows(rows - chunk.count);
      this.#isCheckCurrent = chunk.count === rows;
    } else if (rows > 0) {
      this.#check?.skipRows(rows, details.response);
      this.#isCheckCurrent = true;
    }
    this.#rowCount += rows;
    this.hasEnded = rows < details.argument;
    if (this.hasEnded && this.#isCheckCurrent) this.#check?.addChunk(undefined);
  }

  fail(error: Error): void {
    this.hasEnded = true;
    this.failure = error;
  }
}
