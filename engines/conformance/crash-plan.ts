// The deterministic writes of the crash cases. Operation n is the same in the process that is
// killed and in the process that checks the result.
//
// Each operation puts a marker key with its number. A later operation may delete that key, but puts
// its own marker too, so the largest marker found shows which prefix of the operations survived.
// Every fifth operation is a batch, which also overwrites shared keys, and deletes the marker of an
// earlier operation.

import { WriteBatch } from "../batch.ts";
import type { Capabilities, Engine, MaybePromise } from "../engine.ts";
import { encodeText, makePattern } from "./bytes.ts";
import { type CaseContext, collectRecords, expectState, type OpenOverrides } from "./case.ts";
import { expect, formatBytesPreview, sameBytes } from "./expect.ts";
import { Model } from "./model.ts";

const DECODER = new TextDecoder();
const MARKER_PREFIX = "op ";
/** The maximum number of operations that a writer may be ahead of the last acknowledgement. */
const UNACKNOWLEDGED_MAX = 20_000;

function makeMarkerKey(n: number): Uint8Array {
  return encodeText(`${MARKER_PREFIX}${String(n).padStart(9, "0")}`);
}

/** Returns the number of the operation that puts this marker key; -1 for other keys. */
function parseOperationNumber(key: Uint8Array): number {
  const name = DECODER.decode(key);
  return name.startsWith(MARKER_PREFIX) ? Number(name.slice(MARKER_PREFIX.length)) : -1;
}

function makeMarkerValue(n: number, { maxValueBytes }: Capabilities): Uint8Array {
  return makePattern(n, Math.min(maxValueBytes, n % 97 === 50 ? 20_000 : (n * 37) % 300));
}

function isBatch(n: number): boolean {
  return n % 5 === 4;
}

/** Starts operation n. Its keys and values are freshly allocated on each call. */
export function applyToEngine(engine: Engine, n: number): MaybePromise<void> {
  if (!isBatch(n) || !engine.supports.atomicBatch)
    return engine.put(makeMarkerKey(n), makeMarkerValue(n, engine.supports));
  return engine.batch(
    new WriteBatch()
      .put(encodeText("head"), encodeText(String(n)))
      .put(encodeText(`slot ${n % 13}`), makePattern(n, 40))
      .delete(makeMarkerKey(n - 2))
      .put(makeMarkerKey(n), makeMarkerValue(n, engine.supports)),
  );
}

/** Returns the state after operations 0 to `last`, inclusive; empty for -1. */
function computeStateAfter(last: number, supports: Capabilities): Model {
  const records = new Map<string, { key: Uint8Array; value: Uint8Array }>();
  const put = (key: Uint8Array, value: Uint8Array) => {
    records.set(DECODER.decode(key), { key, value });
  };
  for (let n = 0; n <= last; n++) {
    put(makeMarkerKey(n), makeMarkerValue(n, supports));
    if (!isBatch(n) || !supports.atomicBatch) continue;
    put(encodeText("head"), encodeText(String(n)));
    put(encodeText(`slot ${n % 13}`), makePattern(n, 40));
    records.delete(DECODER.decode(makeMarkerKey(n - 2)));
  }
  const names = [...records.keys()].sort();
  return new Model(names.map((name) => records.get(name)!));
}

/** Returns the largest operation, up to `last`, whose marker key `get` finds. */
async function probeLastOperation(engine: Engine, last: number): Promise<number> {
  for (let n = last; n >= 0; n--) {
    if ((await engine.get(makeMarkerKey(n))) !== undefined) return n;
  }
  return -1;
}

async function findLastOperation(engine: Engine, acknowledged: number): Promise<number> {
  if (!engine.supports.scan)
    return await probeLastOperation(engine, acknowledged + UNACKNOWLEDGED_MAX);
  let last = -1;
  for (const { key } of await collectRecords(engine, { keysOnly: true })) {
    last = Math.max(last, parseOperationNumber(key));
  }
  return last;
}

/**
 * Expects each record to be in its state after the acknowledged operations, or after a later
 * operation up to `last`.
 */
async function expectAcknowledged(
  engine: Engine,
  acknowledged: number,
  last: number,
  at: string,
): Promise<void> {
  const { atomicBatch } = engine.supports;
  const guaranteed = computeStateAfter(acknowledged, engine.supports);
  const allowed = new Set<string>();
  const formatRecord = (key: Uint8Array, value: Uint8Array | undefined) =>
    `${formatBytesPreview(key)} ${formatBytesPreview(value)}`;
  // Look two operations past `last`: a batch deletes the marker of the operation two before it.
  for (let n = acknowledged + 1; n <= last + 2 && atomicBatch; n++) {
    if (!isBatch(n)) continue;
    allowed.add(formatRecord(encodeText("head"), encodeText(String(n))));
    allowed.add(formatRecord(encodeText(`slot ${n % 13}`), makePattern(n, 40)));
    allowed.add(formatRecord(makeMarkerKey(n - 2), undefined));
  }
  for (const { key, value } of guaranteed.records) {
    const got = await engine.get(key);
    expect(
      sameBytes(got, value) || allowed.has(formatRecord(key, got)),
      () =>
        `${at}: operation ${acknowledged} was acknowledged, but key ` +
        `${formatBytesPreview(key)} is ${formatBytesPreview(got)}`,
    );
  }
  for (let n = 4; n <= acknowledged && atomicBatch; n += 5) {
    const found = await engine.get(makeMarkerKey(n - 2));
    expect(
      found === undefined,
      () => `${at}: the key of operation ${n - 2} reappeared, although operation ${n} deleted it`,
    );
  }
}

/** Describes a crashed store: which operations must have survived, and how to reopen it. */
export interface CrashedStore {
  readonly dir: string;
  readonly overrides: OpenOverrides;
  /** The largest acknowledged operation, or -1. */
  readonly acknowledged: number;
  /** Whether the durability level guarantees nothing, so that any prefix is valid. */
  readonly mayLoseAcknowledged: boolean;
  /** The round and what happened in it, as a prefix for failure messages. */
  readonly at: string;
  /** Whether any subset of unacknowledged operations may have survived, not only a prefix. */
  readonly mayHaveHoles?: boolean;
}

/**
 * Opens the folder twice, and each time expects a prefix of the operations that includes all
 * acknowledged ones. Returns the last operation of the prefix, or -1.
 */
export async function expectPrefix(context: CaseContext, crashed: CrashedStore): Promise<number> {
  const { dir, overrides, acknowledged, at } = crashed;
  let engine = await context.open(dir, overrides);
  const last = await findLastOperation(engine, acknowledged);
  if (crashed.mayHaveHoles === true) {
    await expectAcknowledged(engine, acknowledged, Math.max(last, acknowledged), at);
    await context.close(engine);
    return last;
  }
  expect(
    crashed.mayLoseAcknowledged || last >= acknowledged,
    () =>
      `${at}: operation ${acknowledged} was acknowledged, but ` +
      (last < 0 ? "none was recovered" : `the last recovered operation is ${last}`),
  );
  const state = computeStateAfter(last, context.supports);
  await expectState(
    engine,
    state,
    `${at}: the state differs from that after the first ${last + 1} operations`,
  );
  await context.close(engine);
  engine = await context.open(dir, overrides);
  await expectState(engine, state, `${at}: after a second reopen`);
  await context.close(engine);
  return last;
}
