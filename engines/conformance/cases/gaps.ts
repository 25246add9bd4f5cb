// Conformance cases for scans across runs of deleted keys (gaps). A store skips deleted keys and
// old versions one page at a time, and may mistake a page without a live key for the end of the
// data. So the gaps have many lengths, and scans begin and end inside each gap, in both directions.

import type { Engine, ScanOptions, Snapshot } from "../../engine.ts";
import { encodeText, makePattern } from "../bytes.ts";
import { deleteMirrored, putMirrored } from "../calls.ts";
import type { CaseContext, ConformanceCase } from "../case.ts";
import { Model } from "../model.ts";
import { compareScan } from "./scans.ts";

/** The lengths of the gaps, in consecutive deleted keys. The store begins and ends with a gap. */
const GAP_LENGTHS = [50, 1, 2, 10, 100, 1000, 300];
/**
 * The number of live keys between two gaps: one put once, one overwritten many times, and one
 * deleted and put again.
 */
const LIVE_KEYS = 3;
const REWRITES = 60;
const LIMITS = [undefined, 1, LIVE_KEYS + 1] as const;

const makeKey = (i: number): Uint8Array => encodeText(`gap ${String(i).padStart(5, "0")}`);

interface Gap {
  readonly first: number;
  readonly last: number;
}

/** Returns the gaps, each as the numbers of its first and last keys. */
function listGaps(): readonly Gap[] {
  let next = 0;
  return GAP_LENGTHS.map((length) => {
    const first = next;
    next += length + LIVE_KEYS;
    return { first, last: first + length - 1 };
  });
}

/** Puts all keys, including those of the gaps. */
async function fill(engine: Engine, model: Model): Promise<void> {
  for (let i = 0; i <= listGaps().at(-1)!.last; i++) {
    await putMirrored(engine, model, makeKey(i), makePattern(i, 20));
  }
}

async function makeGaps(engine: Engine, model: Model): Promise<void> {
  const remove = (i: number) => deleteMirrored(engine, model, makeKey(i));
  const put = (i: number, version: number) =>
    putMirrored(engine, model, makeKey(i), makePattern(version, 30));
  for (const { first, last } of listGaps()) {
    for (let i = first; i <= last; i++) await remove(i);
    if (last === listGaps().at(-1)!.last) return;
    for (let version = 1; version <= REWRITES; version++) await put(last + 2, version);
    await remove(last + 3);
    await put(last + 3, last);
  }
}

/** Compares every kind of scan that has a bound at the first, middle or last key of a gap. */
async function compareScans(engine: Engine, model: Model, snapshot?: Snapshot): Promise<void> {
  const snapshotOption = snapshot === undefined ? {} : { snapshot };
  for (const { first, last } of listGaps()) {
    for (const at of new Set([first, (first + last) >> 1, last])) {
      for (const side of ["gte", "gt", "lte", "lt"] as const) {
        for (const reverse of [false, true]) {
          for (const limit of LIMITS) {
            const options: ScanOptions = { [side]: makeKey(at), reverse, ...snapshotOption };
            await compareScan(engine, model, limit === undefined ? options : { ...options, limit });
          }
        }
      }
    }
    // A scan of exactly the gap must be empty.
    await compareScan(engine, model, {
      gte: makeKey(first),
      lte: makeKey(last),
      ...snapshotOption,
    });
  }
}

async function scanGaps(context: CaseContext, isCompacted: boolean): Promise<void> {
  const dir = context.newDir();
  const engine = await context.open(dir);
  const model = new Model();
  await fill(engine, model);
  if (isCompacted) await engine.compact();
  await makeGaps(engine, model);
  await compareScans(engine, model);
  // The second pass doubles the time of the case, which a measurement has to wait for.
  if (context.options.measured) return;
  await context.close(engine);
  await compareScans(await context.open(dir), model);
}

export const deletedRangeCases: readonly ConformanceCase[] = [
  {
    name: "scans: from, to and across deleted and rewritten keys, also after reopening",
    rule: "scan",
    needs: ["persistent", "scan"],
    calls: ["scan"],
    run: (context) => scanGaps(context, false),
  },
  {
    name: "scans: among keys that were deleted after a compaction",
    rule: "scan",
    needs: ["persistent", "scan", "compact"],
    calls: ["scan", "compact"],
    isSlow: true,
    run: (context) => scanGaps(context, true),
  },
  {
    name: "snapshots: scans among keys that were deleted before, and keys that were deleted since",
    rule: "snapshot",
    needs: ["persistent", "scan", "snapshot"],
    calls: ["snapshot"],
    async run(context) {
      const engine = await context.open();
      const model = new Model();
      await fill(engine, model);
      await makeGaps(engine, model);
      const snapshot = engine.snapshot();
      const kept = model.copy();
      for (const { key } of kept.records) {
        await deleteMirrored(engine, model, key);
      }
      await compareScans(engine, kept, snapshot);
      await compareScans(engine, model);
      snapshot.close();
    },
  },
];
