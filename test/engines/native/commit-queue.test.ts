// Tests the order and number of commits, using a fake store whose commits the test completes.

import { expect, test } from "vitest";
import { WriteBatch } from "../../../engines/batch.ts";
import type { EngineError } from "../../../engines/errors.ts";
import {
  type ClassicLevelBatch,
  type ClassicLevelStore,
  type CommitQueue,
  GroupedCommits,
  SingleCommits,
} from "../../../engines/native/leveldb.ts";

/**
 * Records the keys of each commit, and leaves the commit pending until `finish` is called. A put of
 * key 2 is recorded as "2", and a delete as "-2".
 */
class SlowStore {
  readonly commits: string[][] = [];
  readonly syncs: boolean[] = [];
  readonly #waiting: { resolve: () => void; reject: (error: Error) => void }[] = [];

  get pendingCommits(): number {
    return this.#waiting.length;
  }

  finish(error?: Error): void {
    const { resolve, reject } = this.#waiting.shift()!;
    if (error === undefined) resolve();
    else reject(error);
  }

  put = (key: Uint8Array, _value: Uint8Array, options: { sync: boolean }) =>
    this.#commit([`${key[0]}`], options.sync);

  del = (key: Uint8Array, options: { sync: boolean }) => this.#commit([`-${key[0]}`], options.sync);

  batch(): ClassicLevelBatch {
    const keys: string[] = [];
    const batch: ClassicLevelBatch = {
      put(key) {
        keys.push(`${key[0]}`);
        return batch;
      },
      del(key) {
        keys.push(`-${key[0]}`);
        return batch;
      },
      write: ({ sync }) => this.#commit(keys, sync),
    };
    return batch;
  }

  #commit(keys: string[], sync: boolean): Promise<void> {
    this.commits.push(keys);
    this.syncs.push(sync);
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject });
    });
  }
}

const key = (n: number) => Uint8Array.of(n);
const VALUE = Uint8Array.of(9);
const passError = (error: unknown) => error as EngineError;

/** Runs pending microtasks. */
async function settle(): Promise<void> {
  for (let i = 0; i < 10; i++) await undefined;
}

test("single commits: each call is one commit, run one at a time in call order", async () => {
  const store = new SlowStore();
  const queue: CommitQueue = new SingleCommits(
    store as unknown as ClassicLevelStore,
    true,
    passError,
  );
  const done = [
    queue.put(key(1), VALUE),
    queue.delete(key(2)),
    queue.batch(new WriteBatch().put(key(3), VALUE).delete(key(4))),
    queue.put(key(5), VALUE),
  ];
  for (let i = 1; i <= 4; i++) {
    await settle();
    expect(store.pendingCommits).toBe(1);
    expect(store.commits.length).toBe(i);
    store.finish();
  }
  await Promise.all(done);
  expect(store.commits).toEqual([["1"], ["-2"], ["3", "-4"], ["5"]]);
  expect(store.syncs).toEqual([true, true, true, true]);
});

test.each([SingleCommits, GroupedCommits])("%o: no commit follows a failed one", async (Queue) => {
  const store = new SlowStore();
  const queue = new Queue(store as unknown as ClassicLevelStore, false, passError);
  const first = queue.put(key(1), VALUE);
  await settle();
  const queued = queue.put(key(2), VALUE);
  store.finish(new Error("disk"));
  const refusal = { code: "ENGINE_READ_ONLY" };
  await Promise.all([
    expect(first).rejects.toThrow(/^disk$/),
    expect(queued).rejects.toMatchObject(refusal),
  ]);
  await expect(queue.delete(key(3))).rejects.toMatchObject(refusal);
  await queue.settled();
  expect(store.commits).toEqual([["1"]]);
});

test("grouped commits: writes of one tick share a commit; later ones share the next", async () => {
  const store = new SlowStore();
  const queue = new GroupedCommits(store as unknown as ClassicLevelStore, true, passError);
  const first = queue.put(key(1), VALUE);
  expect(queue.delete(key(2))).toBe(first);
  expect(store.commits).toEqual([]);
  await settle();
  expect(store.commits).toEqual([["1", "-2"]]);
  const second = queue.put(key(3), VALUE);
  const batch = queue.batch(new WriteBatch().put(key(4), VALUE));
  await settle();
  expect(store.pendingCommits).toBe(1);
  store.finish();
  await first;
  await settle();
  expect(store.commits).toEqual([
    ["1", "-2"],
    ["3", "4"],
  ]);
  store.finish();
  await Promise.all([second, batch]);
});

test("grouped commits: writers resumed by one commit share the next commit", async () => {
  const store = new SlowStore();
  const queue = new GroupedCommits(store as unknown as ClassicLevelStore, false, passError);
  const client = async (n: number) => {
    for (let i = 0; i < 3; i++) await queue.put(key(n), VALUE);
  };
  const clients = Promise.all([1, 2, 3, 4].map(client));
  for (let i = 0; i < 3; i++) {
    await settle();
    store.finish();
  }
  await clients;
  expect(store.commits).toEqual(Array.from({ length: 3 }, () => ["1", "2", "3", "4"]));
});

test("grouped commits: settled() waits for both queued and running commits", async () => {
  const store = new SlowStore();
  const queue = new GroupedCommits(store as unknown as ClassicLevelStore, false, passError);
  queue.put(key(1), VALUE).catch(() => {});
  await settle();
  queue.put(key(2), VALUE).catch(() => {});
  let isSettled = false;
  const waiting = queue.settled().then(() => {
    isSettled = true;
  });
  store.finish();
  await settle();
  expect(isSettled).toBe(false);
  store.finish();
  await waiting;
  expect(store.commits).toEqual([["1"], ["2"]]);
});
