// Conformance cases for single keys, present and absent, and for the ownership of buffers. The
// rules that cases cite (R1, R2, ...) are defined at the top of engines/engine.ts.

import type { Engine, MaybePromise } from "../../engine.ts";
import { encodeText, listEdgeCaseKeys, makeBytes, makePattern } from "../bytes.ts";
import { expectValue } from "../calls.ts";
import type { CaseContext, ConformanceCase } from "../case.ts";
import { expect, expectBytes, formatBytesPreview, sameBytes } from "../expect.ts";

/** The case on reused arguments names keys up to number 12. */
const VALUES_MIN = 13;
const VALUES_BYTES_MAX = 4 * 2 ** 20;

/** Returns how many values of this length a case can write and still be quick. */
function countValues(length: number, wanted: number): number {
  return Math.max(VALUES_MIN, Math.min(wanted, Math.floor(VALUES_BYTES_MAX / length)));
}

async function expectOwnedValues(
  context: CaseContext,
  call: string,
  read: (engine: Engine, key: Uint8Array) => MaybePromise<Uint8Array | undefined>,
): Promise<void> {
  const engine = await context.open();
  const { measured } = context.options;
  for (const length of measured ? [measured.valueBytes] : [1, 100, 5000, 70_000]) {
    const key = encodeText(`mine ${length}`);
    const expected = makePattern(length, length);
    await engine.put(key, expected);
    const first = await read(engine, key);
    expectBytes(first, expected, call);
    for (let i = 0; i < countValues(length, 30); i++) {
      await engine.put(encodeText(`other ${i}`), makePattern(i + 100, length));
      await read(engine, encodeText(`other ${i}`));
    }
    await engine.put(key, makePattern(length + 1, length));
    expectBytes(first, expected, "the value after later reads and writes");
    // A cache may hand out its own buffer only once it has been hit.
    for (let round = 0; round < 4; round++) {
      const returned = await read(engine, key);
      expect(
        sameBytes(returned, makePattern(length + 1, length)),
        () =>
          `${call} returned a buffer that the caller had modified after an earlier ${call}; ` +
          "return a copy",
      );
      first!.fill(0xee);
      returned!.fill(0xee);
    }
  }
}

export const basicsCases: readonly ConformanceCase[] = [
  {
    name: "basics: put, overwrite, delete",
    rule: "R5",
    needs: ["persistent"],
    calls: ["get", "put", "delete"],
    async run(context) {
      const engine = await context.open();
      const key = encodeText("key");
      await expectValue(engine, key, undefined, "get before any put");
      await engine.put(key, encodeText("one"));
      await expectValue(engine, key, "one", "get after put");
      await engine.put(key, encodeText("two, longer"));
      await expectValue(engine, key, "two, longer", "get after overwrite");
      await engine.put(key, encodeText("3"));
      await expectValue(engine, key, "3", "get after a shorter overwrite");
      await engine.delete(key);
      await expectValue(engine, key, undefined, "get after delete");
      await engine.delete(key);
      await engine.delete(encodeText("never there"));
      await engine.put(key, encodeText("again"));
      await expectValue(engine, key, "again", "get after delete and put");
    },
  },
  {
    name: "basics: an empty value is not an absent key",
    rule: "R1",
    needs: ["persistent"],
    calls: ["get", "getMany", "put"],
    sizes: { valueBytes: 0 },
    async run(context) {
      let engine = await context.open();
      const key = encodeText("empty");
      await engine.put(key, makeBytes());
      await expectValue(engine, key, makeBytes(), "get");
      const [many] = await engine.getMany([key]);
      expectBytes(many, makeBytes(), "getMany");
      await engine.put(encodeText("full"), encodeText("x"));
      await engine.put(encodeText("full"), makeBytes());
      await expectValue(engine, "full", makeBytes(), "get after overwriting with an empty value");
      engine = await context.reopen(engine);
      await expectValue(engine, key, makeBytes(), "get after reopening");
    },
  },
  {
    name: "basics: the empty key is a valid key",
    rule: "R1",
    needs: ["persistent", "emptyKey"],
    calls: ["get", "put", "delete"],
    sizes: { keyBytes: 0 },
    async run(context) {
      let engine = await context.open();
      await expectValue(engine, makeBytes(), undefined, "get before put");
      await engine.put(makeBytes(), encodeText("nothing"));
      await expectValue(engine, makeBytes(), "nothing", "get");
      await expectValue(engine, makeBytes(0), undefined, "get of the key 0x00");
      engine = await context.reopen(engine);
      await expectValue(engine, makeBytes(), "nothing", "get after reopening");
      await engine.delete(makeBytes());
      await expectValue(engine, makeBytes(), undefined, "get after delete");
    },
  },
  {
    name: "basics: edge-case keys stay distinct (0xFF, zeros, prefixes, invalid UTF-8)",
    rule: "R1",
    needs: ["persistent"],
    calls: ["get", "put", "delete"],
    async run(context) {
      const engine = await context.open();
      const keys = listEdgeCaseKeys(...context.keyBytes);
      for (const [i, key] of keys.entries()) await engine.put(key, makePattern(i, 10 + i));
      for (const [i, key] of keys.entries()) {
        await expectValue(engine, key, makePattern(i, 10 + i), `get ${formatBytesPreview(key)}`);
      }
      for (const key of keys.filter((_, i) => i % 2 === 0)) await engine.delete(key);
      for (const [i, key] of keys.entries()) {
        const expected = i % 2 === 0 ? undefined : makePattern(i, 10 + i);
        await expectValue(engine, key, expected, `get ${formatBytesPreview(key)} after deletes`);
      }
    },
  },
  {
    name: "basics: getMany keeps the order, with absent and repeated keys",
    rule: "getMany",
    needs: ["persistent"],
    calls: ["getMany"],
    async run(context) {
      const engine = await context.open();
      for (let i = 0; i < 10; i++) await engine.put(encodeText(`k${i}`), makePattern(i, 5));
      const keyNumbers = [3, 11, 0, 3, 12, 9];
      const found = await engine.getMany(keyNumbers.map((i) => encodeText(`k${i}`)));
      expect(
        found.length === keyNumbers.length,
        () => `getMany of 6 keys returned ${found.length} values`,
      );
      for (const [at, i] of keyNumbers.entries()) {
        expectBytes(found[at], i < 10 ? makePattern(i, 5) : undefined, `getMany, position ${at}`);
      }
      expect((await engine.getMany([])).length === 0, () => "getMany of no keys returned values");
    },
  },
  {
    name: "basics: writes issued in one tick apply in call order",
    rule: "R5",
    needs: ["persistent"],
    calls: ["put", "delete"],
    async run(context) {
      const engine = await context.open();
      const key = encodeText("contended");
      const writes: unknown[] = [];
      for (let i = 0; i < 50; i++) {
        writes.push(i % 7 === 3 ? engine.delete(key) : engine.put(key, makePattern(i, 20)));
        writes.push(engine.put(encodeText(`own ${i}`), makePattern(i, 3)));
      }
      await Promise.all(writes);
      await expectValue(engine, key, makePattern(49, 20), "get after 50 concurrent writes");
      await Promise.all([engine.put(key, encodeText("x")), engine.delete(key)]);
      await expectValue(engine, key, undefined, "get after a concurrent put and delete");
      for (let i = 0; i < 50; i++) {
        await expectValue(engine, `own ${i}`, makePattern(i, 3), `uncontended key ${i}`);
      }
    },
  },
  {
    name: "basics: with showsWrites, a write is visible as soon as the call returns",
    rule: "R5",
    needs: ["persistent"],
    calls: ["put", "delete"],
    async run(context) {
      const engine = await context.open();
      const key = encodeText("key");
      const writes: unknown[] = [];
      for (let i = 0; i < 20; i++) {
        const isDelete = i % 7 === 3;
        writes.push(isDelete ? engine.delete(key) : engine.put(key, makePattern(i, 20)));
        // Only engines that set `showsWrites` let reads see unacknowledged writes.
        if (engine.showsWrites !== true) continue;
        const expected = isDelete ? undefined : makePattern(i, 20);
        await expectValue(engine, key, expected, `get right after write ${i}`);
      }
      await Promise.all(writes);
      await expectValue(engine, key, makePattern(19, 20), "get after 20 writes");
    },
  },
  {
    name: "basics: the caller may reuse its buffers as soon as a call returns",
    rule: "R2",
    needs: ["persistent"],
    calls: ["get", "getMany", "put", "delete"],
    async run(context) {
      const engine = await context.open();
      const length = context.options.measured?.valueBytes ?? 200;
      const count = countValues(length, 40);
      const key = new Uint8Array(8);
      const value = new Uint8Array(length);
      const writes: unknown[] = [];
      for (let i = 0; i < count; i++) {
        key.fill(i);
        value.set(makePattern(i, length));
        writes.push(engine.put(key, value));
      }
      key.fill(0xee);
      value.fill(0xee);
      await Promise.all(writes);
      for (let i = 0; i < count; i++) {
        const expected = makePattern(i, length);
        await expectValue(engine, new Uint8Array(8).fill(i), expected, `put ${i}`);
      }
      key.fill(7);
      const pending = engine.delete(key);
      key.fill(9);
      await pending;
      await expectValue(engine, new Uint8Array(8).fill(7), undefined, "the deleted key");
      await expectValue(
        engine,
        new Uint8Array(8).fill(9),
        makePattern(9, length),
        "the key that was not deleted",
      );
      key.fill(11);
      const reading = engine.get(key);
      const readingMany = engine.getMany([key]);
      key.fill(12);
      expectBytes(
        await reading,
        makePattern(11, length),
        "get, after the caller reused the key buffer",
      );
      expectBytes(
        (await readingMany)[0],
        makePattern(11, length),
        "getMany, after the caller reused the key buffer",
      );
    },
  },
  {
    name: "basics: accepts views into larger buffers as keys and values",
    rule: "R2",
    needs: ["persistent"],
    calls: ["get", "put"],
    async run(context) {
      const engine = await context.open();
      const backing = makePattern(5, 4096);
      const key = backing.subarray(100, 116);
      const value = backing.subarray(1000, 1700);
      const buffer = Buffer.from("a Node buffer from the pool");
      await engine.put(key, value);
      await engine.put(buffer, buffer);
      await expectValue(engine, key.slice(), value, "get by a copy of the key");
      await expectValue(engine, new Uint8Array(buffer), buffer, "a Buffer as key and value");
    },
  },
  {
    name: "basics: the caller owns the buffer that get returns",
    rule: "R3",
    needs: ["persistent"],
    calls: ["get"],
    run: (context) => expectOwnedValues(context, "get", (engine, key) => engine.get(key)),
  },
  {
    name: "basics: the caller owns the buffers that getMany returns",
    rule: "R3",
    needs: ["persistent"],
    calls: ["getMany"],
    run: (context) =>
      expectOwnedValues(context, "getMany", async (engine, key) => {
        return (await engine.getMany([key, encodeText("other 0")]))[0];
      }),
  },
  {
    name: "basics: reads and writes issued in one tick do not interfere",
    rule: "R5",
    needs: ["persistent"],
    calls: ["get", "put"],
    async run(context) {
      const engine = await context.open();
      for (let i = 0; i < 100; i++) await engine.put(encodeText(`k${i}`), makePattern(i, 50));
      const reads = [];
      const writes: unknown[] = [];
      for (let i = 0; i < 100; i++) {
        reads.push(engine.get(encodeText(`k${i}`)));
        writes.push(engine.put(encodeText(`n${i}`), makePattern(i, 60)));
      }
      const values = await Promise.all(reads);
      await Promise.all(writes);
      for (const [i, value] of values.entries()) expectBytes(value, makePattern(i, 50), `k${i}`);
      for (let i = 0; i < 100; i++) {
        await expectValue(engine, `n${i}`, makePattern(i, 60), `n${i}`);
      }
    },
  },
];
