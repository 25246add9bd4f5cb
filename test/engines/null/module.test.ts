import { expect, test } from "vitest";
import { loadEngine, openEngine } from "../../../engines/registry.ts";

const KEY = new Uint8Array([1]);

test("every read returns a value of the configured length", async () => {
  const engine = await openEngine("null", { dir: "/nowhere", settings: { valueBytes: "7" } });
  expect(await engine.get(KEY)).toHaveLength(7);
  engine.put(KEY, KEY);
  engine.delete(KEY);
  expect(await engine.get(KEY)).toHaveLength(7);
  expect(await engine.getMany([KEY, KEY])).toHaveLength(2);
});

test("operations return synchronously, without a promise", async () => {
  const engine = await openEngine("null", { dir: "/nowhere" });
  expect(engine.get(KEY)).toHaveLength(100);
  expect(engine.put(KEY, KEY)).toBeUndefined();
  expect(engine.scan({ limit: 1 }).next()).toMatchObject({ count: 1 });
});

test.each([
  [0, 0],
  [1, 1],
  [255, 255],
  [1000, 1000],
  [undefined, 100],
])("a scan with limit %s returns %s records", async (limit, expected) => {
  const engine = await openEngine("null", { dir: "/nowhere" });
  const cursor = engine.scan({ gte: KEY, ...(limit === undefined ? {} : { limit }) });
  let count = 0;
  for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
    expect(chunk.key(0)).toEqual(KEY);
    expect(chunk.value(0)).toHaveLength(100);
    count += chunk.count;
  }
  await cursor.close();
  expect(count).toBe(expected);
});

test("a keys-only scan returns empty values", async () => {
  const engine = await openEngine("null", { dir: "/nowhere" });
  const chunk = await engine.scan({ keysOnly: true }).next();
  expect(chunk?.value(0)).toHaveLength(0);
});

test("the engine declares that it is not persistent", async () => {
  expect((await loadEngine("null")).supports.persistent).toBe(false);
});
