// Repeats scans of a run that had an end, went backwards or read only keys, and compares each with
// a plain scan. Few of their rows are sampled keys, and a limit often ends them before their bound.

import { isDeepStrictEqual } from "node:util";
import type { Engine, ScanOptions } from "../../../engines/engine.ts";
import { compareKeys, type KeySample, type SampledKey } from "./key-sample.ts";
import { ScanCheck } from "./scan-check.ts";

/** A second scan begins this many rows before the bound, and so must end there. */
const END_ROWS = 4;
/** A repeated scan has at most this many rows. */
const ROWS_MAX = 256;
/** With large values it has fewer. */
const BYTES_MAX = 4 << 20;
const NO_BYTES = new Uint8Array(0);

interface ScannedRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Call while no write is in progress. Rejects with the errors of the engine. */
export async function checkRange(engine: Engine, sample: KeySample, scan: ScanOptions) {
  const { limit = -1 } = scan;
  await compareRows(engine, sample, {
    ...scan,
    limit: limit < 0 ? ROWS_MAX : Math.min(limit, ROWS_MAX),
  });
  const nearEnd = await moveStartToEnd(engine, scan);
  if (nearEnd !== undefined) await compareRows(engine, sample, { ...nearEnd, limit: 2 * END_ROWS });
}

/** Checks that a scan like this one finds a sampled key, which the run may have written. */
export async function checkKeyInRange(
  engine: Engine,
  sample: KeySample,
  scan: ScanOptions,
  sampled: SampledKey,
): Promise<void> {
  const { key } = sampled;
  const lt = Buffer.concat([key, Uint8Array.of(0)]);
  const start = scan.reverse ? { gte: key.subarray(0, scan.gte?.length ?? 0), lt } : { gte: key };
  const options = { ...scan, ...start, ...(scan.lt && { lt }), limit: 1 };
  await readRows(engine, options, new ScanCheck(sample, [sampled], options));
}

/** Returns a scan of the last rows of the range; undefined if it has no end, or no rows. */
async function moveStartToEnd(engine: Engine, scan: ScanOptions): Promise<ScanOptions | undefined> {
  const { gte = NO_BYTES, lt, reverse = false } = scan;
  if (reverse ? gte.length === 0 : lt === undefined) return undefined;
  const opposite = { ...scan, reverse: !reverse, keysOnly: true, limit: END_ROWS };
  const rows = (await readRows(engine, opposite)) ?? [];
  const start = rows.findLast(({ key }) => {
    return compareKeys(key, gte) >= 0 && (lt === undefined || compareKeys(key, lt) < 0);
  })?.key;
  if (start === undefined) return undefined;
  return reverse
    ? { ...scan, lt: Buffer.concat([start, Uint8Array.of(0)]) }
    : { ...scan, gte: start };
}

async function compareRows(
  engine: Engine,
  sample: KeySample,
  scan: ScanOptions & { limit: number },
) {
  const { limit, reverse, keysOnly, lt } = scan;
  const rows = await readRows(engine, scan, new ScanCheck(sample, [], scan));
  if (rows === undefined || sample.example !== undefined) return;
  const isComplete = rows.length < limit;
  if (reverse) rows.reverse();
  const gte = (reverse && !isComplete ? rows[0]?.key : scan.gte) ?? NO_BYTES;
  // One more row shows whether the scan has left out the last one before its bound.
  const extraRows = reverse || isComplete ? 1 : 0;
  const plain = await readRows(engine, { gte, limit: rows.length + extraRows });
  if (plain === undefined) return;
  const expected = plain.filter(({ key }) => lt === undefined || compareKeys(key, lt) < 0);
  const select = (all: ScannedRow[]) => (keysOnly ? all.map(({ key }) => key) : all);
  if (isDeepStrictEqual(select(rows), select(expected))) return;
  const kind = reverse ? "reverse scan" : keysOnly ? "scan of keys" : "scan with an end";
  sample.example ??= `a ${kind} and a plain scan of one range returned different rows`;
}

/** Resolves to undefined if the rows are too large to be kept. */
async function readRows(engine: Engine, options: ScanOptions, check?: ScanCheck) {
  const rows: ScannedRow[] = [];
  let bytes = 0;
  const cursor = engine.scan(options);
  try {
    // An engine that ignores the limit has failed the check by then.
    while (rows.length <= options.limit!) {
      const chunk = await cursor.next();
      check?.addChunk(chunk);
      if (chunk === undefined) break;
      for (let i = 0; i < chunk.count; i++) {
        const row = { key: new Uint8Array(chunk.key(i)), value: new Uint8Array(chunk.value(i)) };
        bytes += row.value.length;
        if (bytes > BYTES_MAX) return undefined;
        rows.push(row);
      }
    }
    return rows;
  } finally {
    await cursor.close();
  }
}
