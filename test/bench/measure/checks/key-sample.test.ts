import { describe, expect, test } from "vitest";
import { KeySample } from "../../../../bench/measure/checks/key-sample.ts";

const bytes = (text: string) => Buffer.from(text);

function put(sample: KeySample, key: string, value: string): void {
  if (!sample.wantsWrite(bytes(key), 0, key.length)) return;
  const sampled = sample.beginWrite(bytes(key), bytes(value));
  if (sampled) sample.endWrite(sampled);
}

function read(sample: KeySample, key: string, value: string): string | undefined {
  sample.checkRead("a get", bytes(key), bytes(value), sample.time);
  return sample.example;
}

/** Returns the sample of a loaded store after two other load generators have done their work. */
function share(allowsStale: boolean, work: (first: KeySample, second: KeySample) => void) {
  const sample = new KeySample({ salt: 1, mask: 0, beganEmpty: true, keys: [] }, allowsStale);
  put(sample, "a", "loaded");
  const saved = JSON.stringify(sample.fork());
  const copies = [0, 1].map(() => new KeySample(JSON.parse(saved), allowsStale));
  for (const copy of copies) copy.fork();
  work(copies[0]!, copies[1]!);
  sample.merge(copies.map((copy) => JSON.parse(JSON.stringify(copy.report()))));
  return sample;
}

describe.each([false, true])("with stale reads allowed: %s", (allowsStale) => {
  test("a generator may read what another wrote", () => {
    const sample = share(allowsStale, (first, second) => {
      put(first, "a", "new");
      put(first, "b", "new");
      read(second, "a", "new");
      read(second, "b", "new");
    });
    expect(sample.example).toBeUndefined();
  });

  test("a value that no generator wrote is wrong", () => {
    const sample = share(allowsStale, (first, second) => {
      put(first, allowsStale ? "a" : "b", "new");
      read(second, "a", "broken");
    });
    expect(sample.example).toMatch(/other contents|6 bytes/);
  });

  test("a key that one generator has stopped tracking causes no alarm", () => {
    const keys = Array.from({ length: 5000 }, (_, i) => `key ${i}`);
    const sample = share(allowsStale, (first, second) => {
      for (const key of keys) put(first, key, "first");
      for (const key of keys.slice(0, 100)) put(second, key, "second");
      for (const key of keys.slice(0, 200)) read(second, key, "first");
    });
    for (const key of keys) expect(read(sample, key, "first")).toBeUndefined();
  });
});

test("after the run a key has the last write of any thread, and no earlier one", () => {
  const sample = share(false, (first, second) => {
    put(first, "a", "early");
    put(first, "a", "first");
    put(second, "a", "other");
  });
  expect(["first", "other"].map((value) => read(sample, "a", value))).toEqual([
    undefined,
    undefined,
  ]);
  expect(read(sample, "a", "early")).toMatch(/other contents/);
});

describe.each([1, 2, 3, 4, 5])("hot keys with salt %i", (salt) => {
  const HOT = Array.from({ length: 8 }, (_, i) => `key ${i}`);

  /** Returns the sample of a loaded store, of whose keys few are sampled. */
  function load(): KeySample {
    const sample = new KeySample({ salt, mask: 0, beganEmpty: true, keys: [] }, false);
    for (let i = 0; i < 20_000; i++) put(sample, `key ${i}`, "loaded");
    sample.beginRun();
    return sample;
  }

  function writeSkewed(sample: KeySample): void {
    for (let i = 0; i < 20_000; i++)
      put(sample, i % 20 === 0 ? HOT[(i / 20) % 8]! : `key ${i}`, "new");
  }

  function countCaught(sample: KeySample, value: string): number {
    return HOT.filter((key) => {
      sample.example = undefined;
      return read(sample, key, value) !== undefined;
    }).length;
  }

  test("the most written keys stay in the sample", () => {
    const sample = load();
    writeSkewed(sample);
    expect([countCaught(sample, "new"), countCaught(sample, "old")]).toEqual([0, 8]);
  });

  test("the reads of the most read keys must agree, although none is written", () => {
    const sample = load();
    for (let i = 0; i < 40; i++)
      if (sample.wantsRead(bytes(HOT[i % 8]!))) read(sample, HOT[i % 8]!, "loaded");
    expect([countCaught(sample, "loaded"), countCaught(sample, "broken")]).toEqual([0, 8]);
  });

  test("a hot key is given up if another generator may have written it unseen", () => {
    const sample = load();
    const other = new KeySample(sample.fork(), false);
    other.fork();
    writeSkewed(sample);
    for (let i = 20_000; i-- > 0;) put(other, `key ${i}`, "other");
    sample.merge([other.report()]);
    expect(countCaught(sample, "other")).toBe(0);
  });
});
