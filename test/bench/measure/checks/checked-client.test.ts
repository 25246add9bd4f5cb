import { expect, test } from "vitest";
import { createCheckedClient } from "../../../../bench/measure/checks/checked-client.ts";
import { KeySample } from "../../../../bench/measure/checks/key-sample.ts";
import type { StoreClient } from "../../../../bench/measure/store-client.ts";

const bytes = (text: string) => Buffer.from(text);

/** Writes key `a` twice, reads from a store with these answers, and returns the sample. */
async function check(answers: string[], read: (client: StoreClient) => Promise<unknown>) {
  const values = answers.map(bytes);
  const unused = () => expect.unreachable();
  const store = {
    ...{ getFromAll: unused, delete: unused, codeOf: unused, isFatal: unused },
    put: async () => ({ values: [], attempts: 1 }),
    compareAndSet: async () => true,
    get: async () => ({ values, attempts: 1 }),
    scan: async () => ({ entries: values.map((key) => ({ key, values: [] })), next: undefined }),
  } as Partial<StoreClient> as StoreClient;
  const sample = new KeySample({ salt: 1, mask: 0, beganEmpty: true, keys: [] }, true);
  const client = createCheckedClient(store, sample);
  await client.put(bytes("a"), bytes("old"));
  await client.compareAndSet!(bytes("a"), bytes("old"), bytes("new"));
  await read(client);
  return sample;
}

const get = (client: StoreClient) => client.get(bytes("a"));
const scan = (client: StoreClient) => client.scan(bytes("b"), 2);

test("a stale value, siblings and a missing record are no wrong results", async () => {
  for (const answers of [["old"], ["new"], ["old", "new"], []]) {
    expect((await check(answers, get)).example).toBeUndefined();
  }
  expect((await check([], get)).checkedCount).toBe(0);
});

test("a value that was never written to its key is wrong", async () => {
  expect((await check([""], get)).example).toBe("a get returned 0 bytes instead of 3");
  expect((await check(["new", "odd"], get)).example).toMatch(/other contents/);
});

test("a scan must keep its order, its start and its limit", async () => {
  expect((await check(["b", "c"], scan)).example).toBeUndefined();
  expect((await check(["c", "b"], scan)).example).toMatch(/out of order/);
  expect((await check(["a", "b"], scan)).example).toMatch(/before its start/);
  expect((await check(["b", "c", "d"], scan)).example).toMatch(/more than 2 rows/);
});
