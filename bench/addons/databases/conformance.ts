// Conformance cases that every `ServedStore` (an adapter for an external database) must pass,
// whether built in or supplied by a user. A space is the namespace in which a run keeps its
// records.

import { isDeepStrictEqual } from "node:util";
import type { StoreClient } from "../../measure/store-client.ts";
import { sleep, systemTimer } from "../../measure/time/timer.ts";
import {
  type ClaimSpaceOptions,
  claimSpace,
  clearSpace,
  type ServedStore,
  type StoreUse,
} from "./served-store.ts";

export interface StoreCaseContext {
  /** Connects to the store, with `use` overriding the default options. */
  readonly connect: (use: Partial<StoreUse>) => Promise<ServedStore>;
}

export interface StoreCase {
  readonly name: string;
  readonly needs?: "scans";
  /**
   * Rejects with the observed mismatch, or with `MissingFeatureError` if the case does not apply.
   */
  readonly run: (context: StoreCaseContext) => Promise<void>;
}

/**
 * The store does not have the optional feature that the case tests. The message names the feature.
 */
export class MissingFeatureError extends Error {}

const SPACE = "conform";
const CLIENTS = 50;
const VALUE_BYTES = 10_000;
/**
 * In the compare-and-set case, each of these clients increments the same one-byte counter ROUNDS
 * times.
 */
const CAS_CLIENTS = 10;
const ROUNDS = 5;
const EXPIRY_POLL_INTERVAL_NS = 20e6;

const bytes = (...values: number[]) => Uint8Array.from(values);
const text = (value: string) => new TextEncoder().encode(value);
const toArrays = (values: readonly Uint8Array[]) => values.map((value) => [...value]);

function listDistinctBytes(value: Uint8Array = bytes()): number[] {
  // A value equals itself shifted by one byte only if all its bytes are the same.
  const isUniform = Buffer.compare(value.subarray(1), value.subarray(0, -1)) === 0;
  return [...new Set(isUniform ? value.subarray(0, 1) : value)];
}

/** Throws if the observed value differs from the expected value. */
function expectSame(what: string, actual: unknown, expected: unknown): void {
  if (isDeepStrictEqual(actual, expected)) return;
  throw new Error(`${what} must be ${JSON.stringify(expected)}, got ${JSON.stringify(actual)}`);
}

/**
 * Runs `work` on an empty space of the store, and clears the space afterwards. Rejects with
 * STORE_FOREIGN, and deletes nothing, if the space contains data that ringbench did not write.
 */
async function withEmptySpace(
  { connect }: StoreCaseContext,
  use: Partial<StoreUse>,
  work: (store: ServedStore, claimOptions: ClaimSpaceOptions) => Promise<void>,
): Promise<void> {
  const options = { space: SPACE, scans: false, ...use };
  const claimOptions = { ...options, endpoint: "the store", isNew: true };
  const store = await connect(options);
  try {
    // An earlier test may have been killed.
    await clearSpace(store, claimOptions);
    try {
      await work(store, claimOptions);
    } finally {
      await store.clear();
    }
  } finally {
    await store.close();
  }
}

function withClaimedSpace(
  context: StoreCaseContext,
  use: Partial<StoreUse>,
  work: (clients: readonly StoreClient[]) => Promise<void>,
): Promise<void> {
  return withEmptySpace(context, use, async (store, claimOptions) => {
    await claimSpace(store, claimOptions);
    await work(store.clients);
  });
}

export const STORE_CASES: readonly StoreCase[] = [
  {
    name: "puts, overwrites, reads and deletes keys and values with arbitrary bytes",
    run: (context) =>
      withClaimedSpace(context, {}, async ([client]) => {
        const keys = [
          text("plain"),
          bytes(0),
          bytes(255, 0, 10, 13),
          text("a b:c*?[x]"),
          text("ä"),
        ];
        const read = async (key: Uint8Array) => toArrays((await client!.get(key)).values);
        for (const [i, key] of keys.entries()) {
          expectSame("a key that was never written", await read(key), []);
          await client!.put(key, bytes(i, 0, 255));
          await client!.put(key, bytes(0, i, 13, 10));
        }
        for (const [i, key] of keys.entries()) {
          expectSame(`the value of key ${[...key]}`, await read(key), [[0, i, 13, 10]]);
          const all = toArrays((await client!.getFromAll(key)).values);
          expectSame("the value returned by getFromAll", all, [[0, i, 13, 10]]);
          await client!.delete(key);
          expectSame("a deleted key", await read(key), []);
        }
      }),
  },
  {
    name: "stores an empty value",
    run: (context) =>
      withClaimedSpace(context, {}, async ([client]) => {
        await client!.put(text("key"), bytes());
        expectSame("the value", toArrays((await client!.get(text("key"))).values), [[]]);
      }),
  },
  {
    name: "concurrent clients each read their own writes",
    run: (context) =>
      withClaimedSpace(context, { clients: CLIENTS }, async (clients) => {
        const work = Array.from({ length: CLIENTS }, async (_, i) => {
          const client = clients[i % clients.length]!;
          for (let round = 0; round < 20; round++) {
            const value = text(`${i}/${round}`);
            await client.put(text(`key${i}`), value);
            const found = toArrays((await client.get(text(`key${i}`))).values);
            expectSame(`the value of client ${i}`, found, [[...value]]);
          }
        });
        await Promise.all(work);
      }),
  },
  {
    name: "compare-and-set replaces only the expected value, and loses no concurrent updates",
    run: (context) =>
      withClaimedSpace(context, { clients: CLIENTS }, async (clients) => {
        const [client] = clients;
        if (client!.compareAndSet === undefined)
          throw new MissingFeatureError("without compare-and-set");
        const key = text("key");
        const swap = async (expected: Uint8Array | undefined, value: number, wanted: boolean) => {
          const what = `compareAndSet from ${expected && [...expected]} to ${value}`;
          expectSame(what, await client!.compareAndSet!(key, expected, bytes(value)), wanted);
        };
        await swap(bytes(0), 1, false);
        await swap(undefined, 0, true);
        await swap(undefined, 1, false);
        await swap(bytes(1), 2, false);
        expectSame("the value", toArrays((await client!.get(key)).values), [[0]]);
        const work = Array.from({ length: CAS_CLIENTS }, async (_, i) => {
          const ownClient = clients[i % clients.length]!;
          for (let left = ROUNDS; left > 0;) {
            const [found] = (await ownClient.get(key)).values;
            if (await ownClient.compareAndSet!(key, found, bytes(found![0]! + 1))) left--;
          }
        });
        await Promise.all(work);
        const actual = toArrays((await client!.get(key)).values);
        expectSame("the counter after all increments", actual, [[CAS_CLIENTS * ROUNDS]]);
      }),
  },
  {
    name: "a record expires after its TTL, and other records remain",
    run: (context) =>
      withClaimedSpace(context, {}, async ([client]) => {
        if (client!.expires !== true) throw new MissingFeatureError("without expiry");
        const read = async (key: string) => toArrays((await client!.get(text(key))).values);
        const waitForExpiry = async (key: string) => {
          while ((await read(key)).length > 0) await sleep(systemTimer, EXPIRY_POLL_INTERVAL_NS);
        };
        await client!.put(text("lasting"), bytes(1));
        await client!.put(text("long"), bytes(1), undefined, 1000);
        await client!.put(text("short"), bytes(1), undefined, 1);
        if (client!.compareAndSet !== undefined) {
          await client!.compareAndSet(text("swapped"), undefined, bytes(1), 1);
          await waitForExpiry("swapped");
        }
        await waitForExpiry("short");
        expectSame("a record without a TTL", await read("lasting"), [[1]]);
        expectSame("a record with a longer TTL", await read("long"), [[1]]);
      }),
  },
  {
    name: "a read concurrent with a write returns the old or the new value, never a mix",
    run: (context) =>
      withClaimedSpace(context, { clients: CLIENTS }, async (clients) => {
        const key = text("key");
        await clients[0]!.put(key, new Uint8Array(VALUE_BYTES));
        for (let round = 1; round <= 20; round++) {
          const written = clients[0]!.put(key, new Uint8Array(VALUE_BYTES).fill(round));
          const reads = Array.from({ length: CLIENTS }, async (_, i) => {
            const [value] = (await clients[i % clients.length]!.get(key)).values;
            const actual = { length: value?.length, bytes: listDistinctBytes(value) };
            const wanted = actual.bytes[0] === round ? round : round - 1;
            expectSame("the value that was read", actual, { length: VALUE_BYTES, bytes: [wanted] });
          });
          await Promise.all([written, ...reads]);
        }
      }),
  },
  {
    name: "a scan returns keys in bytewise order, and resumes where the previous page ended",
    needs: "scans",
    run: (context) =>
      withClaimedSpace(context, { scans: true }, async ([client]) => {
        const keys = [[1], [1, 0], [1, 255], [2], [200], [200, 1], [255]];
        for (const key of keys.toReversed()) await client!.put(Uint8Array.from(key), bytes(7));
        await client!.delete(bytes(2));
        const actual: number[][] = [];
        for (let from: Uint8Array | undefined = bytes(1, 0); from !== undefined;) {
          const page = await client!.scan(from, 2);
          for (const { key, values } of page.entries) {
            actual.push([...key]);
            expectSame("a scanned value", toArrays(values), [[7]]);
          }
          from = page.next;
        }
        expectSame("the keys scanned from [1,0]", actual, [
          [1, 0],
          [1, 255],
          [200],
          [200, 1],
          [255],
        ]);
      }),
  },
  {
    name:
      "a namespace is marked as owned by ringbench, is refused for a run while it has no " +
      "records, and is cleared entirely",
    run: (context) =>
      withEmptySpace(context, {}, async (store, claimOptions) => {
        const expectOwner = async (what: string, wanted: string) => {
          expectSame(`owner() ${what}`, await store.owner(), wanted);
        };
        // The owner "nobody" means that the space is unused.
        await expectOwner("of an empty space", "nobody");
        const code = await claimSpace(store, { ...claimOptions, isNew: false }).then(
          () => "no error",
          (error: { readonly code?: string }) => error.code,
        );
        expectSame("the error for reading an empty space", code, "STORE_EMPTY");
        await claimSpace(store, claimOptions);
        await store.clients[0]!.put(text("a"), text("b"));
        await expectOwner("after claim()", "ringbench");
        await claimSpace(store, { ...claimOptions, isNew: false });
        await store.clear();
        await expectOwner("after clear()", "nobody");
        await store.claim();
        const left = toArrays((await store.clients[0]!.get(text("a"))).values);
        expectSame("a record written before clear()", left, []);
      }),
  },
];
