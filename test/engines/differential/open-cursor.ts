// A cursor that is read a few records at a time, independently of its chunk sizes.

import type { Cursor, Engine, ScanChunk } from "../../../engines/engine.ts";

export interface OpenCursor {
  readonly cursor: Cursor;
  /** The numbered slot (see operation.ts) that holds the snapshot from which the cursor reads. */
  readonly snapshot: number | undefined;
  chunk: ScanChunk | undefined;
  /** The index of the next record in the chunk. */
  at: number;
}

/** Returns copies of the next records. A partly read chunk is kept for the next call. */
export async function takeRecords(opened: OpenCursor, records: number): Promise<Uint8Array[]> {
  const taken: Uint8Array[] = [];
  while (taken.length < 2 * records) {
    if (opened.chunk === undefined || opened.at === opened.chunk.count) {
      opened.chunk = await opened.cursor.next();
      opened.at = 0;
      if (opened.chunk === undefined) break;
    }
    taken.push(cloneBytes(opened.chunk.key(opened.at)), cloneBytes(opened.chunk.value(opened.at)));
    opened.at++;
  }
  return taken;
}

/** Returns every record, as alternating keys and values. */
export async function readAllRecords(engine: Engine): Promise<Uint8Array[]> {
  const cursor = engine.scan();
  const opened = { cursor, snapshot: undefined, chunk: undefined, at: 0 };
  const records = await takeRecords(opened, Number.POSITIVE_INFINITY);
  await cursor.close();
  return records;
}

/** Copies the bytes; `slice` on a Buffer would return a view. */
export function cloneBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}
