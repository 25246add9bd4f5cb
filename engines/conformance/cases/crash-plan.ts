// The deterministic writes of the crash cases. Operation n is the same in the process that is
// killed and in the process that checks the result.
//
// The operations repeat in cycles of ten. Most put a marker key with their number; the largest
// marker found shows roughly which prefix of the operations survived. Between them are single
// overwrites and deletes, which many engines handle in code of their own. These change the markers
// of a cycle half as far into the plan, so that in an old store they reach keys in older files.
// A batch also overwrites shared keys, and deletes the marker of the operation two before it.

import { WriteBatch } from "../../batch.ts";
import type { Capabilities, Engine, MaybePromise } from "../../engine.ts";
import { encodeText, makePattern } from "../bytes.ts";
import { type CaseContext, collectRecords, expectState, type OpenOverrides } from "../case.ts";
import { expect, formatBytesPreview, sameBytes } from "../expect.ts";
import { Model } from "../model.ts";

const MARKER_PREFIX = "op ";
/** The maximum number of operations that a writer may be ahead of the last acknowledgement. */
const UNACKNOWLEDGED_MAX = 20_000;

/**
 * The operations after which a store counts as old. They write more than 4 MiB, which is LevelDB's
 * default memtable, and four times the cache of a case.
 */
export const OLD_STORE_OPERATIONS = 16_000;

/** The operations without a marker. Each directly follows one that has a marker. */
export const SINGLE_CHANGES = [
  "an overwrite of the same length",
  "an overwrite of another length",
  "a delete",
] as const;
const [SAME_LENGTH, OTHER_LENGTH, DELETE] = SINGLE_CHANGES;
const PUT = "a put";
const BATCH = "a batch";
const CYCLE = [PUT, PUT, PUT, SAME_LENGTH, BATCH, OTHER_LENGTH, PUT, PUT, DELETE, BATCH] as const;

export type OperationKind = (typeof CYCLE)[number];

/** A key as text, and its value; undefined deletes the key. */
type Write = readonly [key: string, value: Uint8Array | undefined];

function getKind(n: number): OperationKind {
  return CYCLE[n % CYCLE.length]!;
}

/** Returns the first operation of this kind from `first` on. */
export function findNextOperation(kind: OperationKind, first: number): number {
  let n = first;
  while (getKind(n) !== kind) n++;
  return n;
}

function formatMarkerKey(n: number): string {
  return `${MARKER_PREFIX}${String(n).padStart(9, "0")}`;
}

/** Some values are empty, but none that is overwritten, since that would change nothing. */
function computeMarkerBytes(n: number): number {
  return n % 97 === 50 ? 20_000 : (n * 37 + 226) % 300;
}

/** Returns the writes of operation n, with freshly allocated values. */
function listWrites(n: number, { atomicBatch, maxValueBytes }: Capabilities): Write[] {
  const put = (marker: number, addedBytes = 0): Write => {
    const length = Math.min(maxValueBytes, computeMarkerBytes(marker) + addedBytes);
    return [formatMarkerKey(marker), makePattern(n, length)];
  };
  // Two cycles change the same older one. The first lengthens a value, and the second shortens it.
  const cycle = Math.floor(n / CYCLE.length);
  const older = Math.floor(cycle / 2) * CYCLE.length;
  const isFirst = cycle % 2 === 0;
  const kind = getKind(n);
  if (kind === SAME_LENGTH) return [put(older)];
  if (kind === OTHER_LENGTH) return [put(older + 1, isFirst ? 40 : 20)];
  if (kind === DELETE) return [[formatMarkerKey(older + (isFirst ? 6 : 4)), undefined]];
  if (kind === PUT || !atomicBatch) return [put(n)];
  return [
    ["head", encodeText(String(n))],
    [`slot ${n % 13}`, makePattern(n, 40)],
    [formatMarkerKey(n - 2), undefined],
    put(n),
  ];
}

/** Starts operation n. */
export function applyToEngine(engine: Engine, n: number): MaybePromise<void> {
  const writes = listWrites(n, engine.supports);
  if (writes.length === 1) {
    const [key, value] = writes[0]!;
    return value === undefined
      ? engine.delete(encodeText(key))
      : engine.put(encodeText(key), value);
  }
  const batch = new WriteBatch();
  for (const [key, value] of writes) {
    if (value === undefined) batch.delete(encodeText(key));
    else batch.put(encodeText(key), value);
  }
  return engine.batch(batch);
}

/**
 * Runs the operations from `first` up to `end`, exclusive, with concurrent clients. They start in
 * the order of their numbers.
 */
export async function applyConcurrently(
  engine: Engine,
  { first, end, clients }: { first: number; end: number; clients: number },
  onAcknowledged: (n: number) => void = () => {},
): Promise<void> {
  let next = first;
  const client = async (): Promise<void> => {
    while (next < end) {
      const n = next++;
      const pending = applyToEngine(engine, n);
      if (pending !== undefined) await pending;
      onAcknowledged(n);
      // Lets clients alternate even if the engine is synchronous.
      if (pending === undefined) await undefined;
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
}

/** Returns the last write to each key in operations 0 to `last`, inclusive; empty for -1. */
function computeStateAfter(last: number, supports: Capabilities): Map<string, Write[1]> {
  const state = new Map<string, Write[1]>();
  for (let n = 0; n <= last; n++) {
    for (const [key, value] of listWrites(n, supports)) state.set(key, value);
  }
  return state;
}

/** Returns the largest operation whose marker exists, or -1. Without scans, tries up to `max`. */
async function findLastMarker(engine: Engine, max: number): Promise<number> {
  if (!engine.supports.scan) {
    let n = max;
    while (n >= 0 && (await engine.get(encodeText(formatMarkerKey(n)))) === undefined) n--;
    return n;
  }
  const decoder = new TextDecoder();
  let last = -1;
  for (const { key } of await collectRecords(engine, { keysOnly: true })) {
    const name = decoder.decode(key);
    if (name.startsWith(MARKER_PREFIX))
      last = Math.max(last, Number(name.slice(MARKER_PREFIX.length)));
  }
  return last;
}

async function findLastOperation(engine: Engine, crashed: CrashedStore): Promise<number> {
  const { acknowledged, started = acknowledged + UNACKNOWLEDGED_MAX } = crashed;
  const marker = await findLastMarker(engine, started);
  if (marker >= started || !SINGLE_CHANGES.some((kind) => kind === getKind(marker + 1)))
    return marker;
  const [key, value] = listWrites(marker + 1, engine.supports)[0]!;
  return sameBytes(await engine.get(encodeText(key)), value) ? marker + 1 : marker;
}

function describeOperation(n: number): string {
  const kind = getKind(n);
  return kind === PUT || kind === BATCH ? `operation ${n}` : `operation ${n} (${kind})`;
}

/**
 * Expects each record to be in its state after the acknowledged operations, or after a later
 * operation up to `last`.
 */
async function expectAcknowledged(
  engine: Engine,
  { acknowledged, at }: CrashedStore,
  last: number,
): Promise<void> {
  const laterWrites: Write[] = [];
  for (let n = acknowledged + 1; n <= last; n++)
    laterWrites.push(...listWrites(n, engine.supports));
  for (const [key, value] of computeStateAfter(acknowledged, engine.supports)) {
    const got = await engine.get(encodeText(key));
    expect(
      sameBytes(got, value) ||
        laterWrites.some((later) => later[0] === key && sameBytes(got, later[1])),
      () =>
        `${at}: operation ${acknowledged} was acknowledged, but key "${key}" is ` +
        `${formatBytesPreview(got)} instead of ${formatBytesPreview(value)}`,
    );
  }
}

async function expectExactState(
  engine: Engine,
  state: ReadonlyMap<string, Write[1]>,
  label: string,
): Promise<void> {
  const records = [];
  for (const name of [...state.keys()].sort()) {
    const key = encodeText(name);
    const value = state.get(name);
    // `expectState` sees deleted keys only through a scan, which an engine may lack.
    const isWrong = value === undefined && (await engine.get(key)) !== undefined;
    expect(!isWrong, () => `${label}: key "${name}" exists, although it was deleted`);
    if (value !== undefined) records.push({ key, value });
  }
  await expectState(engine, new Model(records), label);
}

/** Describes a crashed store: which operations must have survived, and how to reopen it. */
export interface CrashedStore {
  readonly dir: string;
  readonly overrides: OpenOverrides;
  /** The largest acknowledged operation, or -1. */
  readonly acknowledged: number;
  /** The largest operation that was started, if it is known. */
  readonly started?: number;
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
  const last = await findLastOperation(engine, crashed);
  if (crashed.mayHaveHoles === true) {
    // Operations may have survived beyond the last marker that did.
    const started = crashed.started ?? Math.max(last, acknowledged) + CYCLE.length;
    await expectAcknowledged(engine, crashed, started);
    await context.close(engine);
    return last;
  }
  expect(
    crashed.mayLoseAcknowledged || last >= acknowledged,
    () =>
      `${at}: ${describeOperation(acknowledged)} was acknowledged, but ` +
      (last < 0 ? "none was recovered" : `the last recovered operation is ${last}`),
  );
  const state = computeStateAfter(last, context.supports);
  const difference = `a write among the first ${last + 1} operations was lost or changed`;
  await expectExactState(engine, state, `${at}: ${difference}`);
  await context.close(engine);
  engine = await context.open(dir, overrides);
  await expectExactState(engine, state, `${at}: after a second reopen`);
  await context.close(engine);
  return last;
}
