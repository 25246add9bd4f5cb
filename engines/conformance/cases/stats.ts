// Conformance cases for `stats()` and for the events that an engine emits.

import {
  DURABILITIES,
  type Engine,
  type EngineEvent,
  type EngineStats,
  STATS_COUNTERS,
} from "../../engine.ts";
import { encodeText, makePattern } from "../bytes.ts";
import type { ConformanceCase } from "../case.ts";
import { expect } from "../expect.ts";

/**
 * The expected type of each field of EngineStats. `breakdown` is an object of numbers by name,
 * `info` a free-form object, `levels` an array of LSM levels, and `durability` a durability level.
 */
const FIELD_TYPES: Readonly<
  Record<
    keyof EngineStats,
    "number" | "breakdown" | "info" | "levels" | "durability" | "string" | "boolean"
  >
> = {
  keys: "number",
  userBytesWritten: "number",
  userBytesRead: "number",
  bytesWritten: "breakdown",
  bytesRead: "breakdown",
  fileReads: "number",
  writeAmplification: "number",
  readAmplification: "number",
  spaceAmplification: "number",
  cacheHits: "number",
  cacheMisses: "number",
  filterChecks: "number",
  filterNegatives: "number",
  filterFalsePositives: "number",
  stalls: "number",
  stallNs: "number",
  hitLatencyNs: "number",
  missLatencyNs: "number",
  levels: "levels",
  compactionDebtBytes: "number",
  liveBytes: "number",
  deadBytes: "number",
  files: "number",
  diskBytes: "number",
  reservedDiskBytes: "number",
  obsoleteBytes: "number",
  memoryBytes: "breakdown",
  syncs: "number",
  writes: "number",
  mappedWrites: "number",
  durability: "durability",
  recovery: "info",
  library: "info",
  effectiveOptions: "info",
  ignoredOptions: "info",
  measures: "info",
  buildOrigin: "string",
  buildMethod: "string",
  gomaxprocs: "number",
  hidesDebt: "boolean",
};

function expectNumber(name: string, value: unknown): void {
  expect(
    typeof value === "number" && Number.isFinite(value) && value >= 0,
    () =>
      `stats().${name} must be a finite, non-negative number, got ${String(value)}; omit a ` +
      "metric whose value is unknown",
  );
}

/** Checks that `stats` has only the fields of EngineStats, with values of the right type. */
function expectValidStats(stats: EngineStats): void {
  for (const [name, value] of Object.entries(stats)) {
    const kind = Object.hasOwn(FIELD_TYPES, name)
      ? FIELD_TYPES[name as keyof EngineStats]
      : undefined;
    expect(
      kind !== undefined,
      () =>
        `stats().${name} is not a field of EngineStats; report ` +
        "engine-specific values under stats().recovery",
    );
    if (value === undefined) continue;
    if (kind === "number") expectNumber(name, value);
    if (kind === "durability") {
      expect(
        DURABILITIES.includes(value),
        () => `stats().${name} must be a durability level, got ${String(value)}`,
      );
    }
    if (kind === "string" || kind === "boolean") {
      expect(typeof value === kind, () => `stats().${name} must be a ${kind}`);
    }
    if (kind === "breakdown" || kind === "info") {
      expect(
        typeof value === "object" && value !== null,
        () => `stats().${name} must be an object`,
      );
    }
    if (kind === "breakdown") {
      for (const [part, bytes] of Object.entries(value)) expectNumber(`${name}.${part}`, bytes);
    }
    if (kind === "levels") {
      expect(Array.isArray(value), () => "stats().levels must be an array");
      for (const [i, level] of (value as EngineStats["levels"])!.entries()) {
        expectNumber(`levels[${i}].files`, level.files);
        expectNumber(`levels[${i}].bytes`, level.bytes);
      }
    }
  }
}

const RECORDS = 200;
const VALUE_BYTES = 100;

async function putAll(engine: Engine): Promise<number> {
  let bytes = 0;
  for (let i = 0; i < RECORDS; i++) {
    const key = encodeText(`key ${i}`);
    await engine.put(key, makePattern(i, VALUE_BYTES));
    bytes += key.length + VALUE_BYTES;
  }
  return bytes;
}

/** Checks that a counter is either absent or at least `minimum`. */
function expectAtLeast(stats: EngineStats, name: keyof EngineStats, minimum: number): void {
  const value = stats[name] as number | undefined;
  expect(
    value === undefined || value >= minimum,
    () => `stats().${name} must be at least ${minimum} at this point or be omitted, got ${value}`,
  );
}

function expectNoCounterDecreased(before: EngineStats, after: EngineStats): void {
  for (const name of STATS_COUNTERS) {
    if (before[name] !== undefined) expectAtLeast(after, name, before[name]);
  }
}

async function checkCountersGrow(engine: Engine): Promise<void> {
  const empty = engine.stats();
  const bytes = await putAll(engine);
  await engine.flush();
  const written = engine.stats();
  expectNoCounterDecreased(empty, written);
  expect(
    written.userBytesWritten === undefined || written.userBytesWritten === bytes,
    () => `stats().userBytesWritten is ${written.userBytesWritten} after puts of ${bytes} bytes`,
  );
  expect(
    written.keys === undefined || written.keys === RECORDS,
    () => `stats().keys is ${written.keys}, but the store has ${RECORDS} keys`,
  );
  expectAtLeast(written, "diskBytes", 1);
  expectAtLeast(written, "files", 1);
  expectAtLeast(written, "writes", 1);
  expectAtLeast(written, "syncs", 1);
  for (let i = 0; i < RECORDS; i++) await engine.get(encodeText(`key ${i}`));
  const read = engine.stats();
  expectNoCounterDecreased(written, read);
  expectAtLeast(read, "userBytesRead", RECORDS * VALUE_BYTES);
  for (let i = 0; i < RECORDS; i += 2) await engine.delete(encodeText(`key ${i}`));
  await engine.flush();
  const deleted = engine.stats();
  expectNoCounterDecreased(read, deleted);
  expect(
    deleted.keys === undefined || deleted.keys === RECORDS / 2,
    () => `stats().keys is ${deleted.keys} after half of ${RECORDS} keys were deleted`,
  );
}

const EVENT_KINDS: ReadonlySet<string> = new Set([
  "flush",
  "compaction",
  "merge",
  "snapshot",
  "stall",
]);

/** Checks that each event has a unique id, and exactly one begin and one end. */
function expectPaired(events: readonly EngineEvent[]): void {
  const open = new Map<number, EngineEvent>();
  const seen = new Set<number>();
  for (const event of events) {
    const { id, kind, phase } = event;
    expect(
      EVENT_KINDS.has(kind),
      () => `unknown event kind "${kind}"; see EngineEvent for the valid kinds`,
    );
    if (event.bytes !== undefined) expectNumber(`event ${id}, bytes`, event.bytes);
    if (phase === "begin") {
      expect(!seen.has(id), () => `two events began with the same id ${id}`);
      seen.add(id);
      open.set(id, event);
      continue;
    }
    const begun = open.get(id);
    expect(
      begun !== undefined,
      () => `${kind} event ${id} ended, but no event with this id is in progress`,
    );
    expect(begun.kind === kind, () => `event ${id} began as ${begun.kind} and ended as ${kind}`);
    open.delete(id);
  }
  const [unfinished] = open.values();
  expect(
    unfinished === undefined,
    () =>
      `${unfinished?.kind} event ${unfinished?.id} began, but had ` +
      "not ended when the engine was closed",
  );
}

export const statsCases: readonly ConformanceCase[] = [
  {
    name: "stats: only known fields with valid values, at every durability level",
    rule: "stats",
    needs: ["persistent"],
    calls: [],
    async run(context) {
      for (const durability of context.supports.durability) {
        const dir = context.newDir();
        const engine = await context.open(dir, { durability });
        expectValidStats(engine.stats());
        await putAll(engine);
        await engine.flush();
        await engine.get(encodeText("key 7"));
        if (context.supports.compact) await engine.compact();
        expectValidStats(engine.stats());
        await engine.close();
        expectValidStats((await context.open(dir, { durability })).stats());
      }
    },
  },
  {
    name: "stats: counters grow with the work done, and unknown values are omitted, not 0",
    rule: "stats",
    needs: ["persistent"],
    calls: [],
    async run(context) {
      await checkCountersGrow(await context.open());
    },
  },
  {
    name: "events: each event begins and ends once, and all have ended after close",
    rule: "onEvent",
    needs: ["persistent"],
    calls: [],
    async run(context) {
      const events: EngineEvent[] = [];
      const onEvent = (event: EngineEvent) => events.push(event);
      const engine = await context.open(context.newDir(), { onEvent });
      for (let round = 0; round < 8; round++) {
        for (let i = 0; i < 400; i++)
          await engine.put(encodeText(`k${i}`), makePattern(i + round, 500));
      }
      await engine.flush();
      if (context.supports.compact) await engine.compact();
      await engine.close();
      expectPaired(events);
    },
  },
];
