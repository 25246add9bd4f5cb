// The settings and callbacks that an engine passes to its log writer (log-writer.ts).

import type { Durability } from "../../engine.ts";
import type { RecordBuffer } from "../record.ts";

/**
 * Optional uses of the records in the log's buffer. By default they are only written to the file.
 */
export interface LogTailOptions {
  /**
   * Allows `LogWriter.update` to change records that have not been written yet. Defaults to false.
   */
  readonly updatesInPlace?: boolean;
  /**
   * Called when the writer has finished with a buffer, whose first `used` bytes have been written
   * at file offset `start`. The log continues in the returned buffer, which is either the same one
   * (the default) or another of at least `bufferBytes`.
   */
  readonly onBufferFull?: (
    fileId: number,
    start: number,
    used: number,
    buffer: RecordBuffer,
  ) => RecordBuffer;
}

export interface LogWriterOptions extends LogTailOptions {
  /** The buffer size, and so the size of the log tail that is read from memory. A multiple of 4. */
  readonly bufferBytes: number;
  readonly durability: Durability;
  /** At `os` durability, whether a commit covers one write or all writes of an event-loop tick. */
  readonly writeGrouping: "one" | "tick";
  /** Whether the store is disposable; see EngineOptions.scratch. */
  readonly scratch?: boolean | undefined;
  /** Called to undo the index changes of all records since the last successful commit. */
  readonly onRollback: () => void;
  /** Called when the records appended so far can no longer be rolled back. */
  readonly onCommit: () => void;
}

/** The writers in other threads, which share this writer's commit groups. */
export interface OtherWriters {
  /** Appends the writes that the other threads have submitted. */
  collect(): void;
  /**
   * Resolves when the other threads have had time to join the group, so that all share one sync.
   */
  gather(): Promise<void>;
}
