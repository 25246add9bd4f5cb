// An engine gives these settings and callbacks to the writer of its log (log-writer.ts).

import type { Durability } from "../engine.ts";
import type { RecordBuffer } from "./record.ts";

/** How records in memory are treated; by default they are only written. */
export interface LogTailOptions {
  /** Records that are not written yet may be changed by `update`. Default false. */
  readonly updatesInPlace?: boolean;
  /**
   * Called when the first `used` bytes of the buffer are written, at `start` of the file. The log
   * continues in the returned buffer: this one, the default, or another of at least `bufferBytes`.
   */
  readonly onBufferFull?: (
    fileId: number,
    start: number,
    used: number,
    buffer: RecordBuffer,
  ) => RecordBuffer;
}

export interface LogBufferOptions extends LogTailOptions {
  /** The size of the buffer, and of the tail that is read from memory; a multiple of 4. */
  readonly bufferBytes: number;
}

export interface LogWriterOptions extends LogBufferOptions {
  readonly durability: Durability;
  readonly writeGrouping: "one" | "tick";
  /** EngineOptions.scratch. */
  readonly scratch?: boolean | undefined;
  /** Called to undo the index changes of all records since the last successful commit. */
  readonly onRollback: () => void;
  /** Called when the records so far can no longer be rolled back. */
  readonly onCommit: () => void;
}

/** The writers in other threads, which share the groups of this one. */
export interface OtherWriters {
  /** Appends what they have sent. */
  collect(): void;
  /** Resolves when they have had time to join a group, so that all share one sync. */
  gather(): Promise<void>;
}
