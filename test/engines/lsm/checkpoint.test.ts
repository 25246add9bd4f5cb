// Checks that a checkpoint is all or nothing: a failed one leaves an empty folder, which the next
// attempt can use. An error is injected at each mutating file system call in turn. `partial` is the
// fraction of its bytes that a failing write still stores.

import { expect, it } from "vitest";
import { EngineError } from "../../../engines/errors.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, readContents } from "../support/stores.ts";
import { openTinyLsm } from "./tiny-levels.ts";

const TARGET = "/copy";
const STRIDE = process.env.RINGBENCH_NIGHTLY === "1" ? 1 : 4;

async function createFilledStore(fileSystem: FaultyFileSystem) {
  const engine = await openTinyLsm(fileSystem);
  for (let i = 0; i < 30; i++) await engine.put(bytes(`key${i}`), bytes("v".repeat(9000)));
  await engine.compact();
  await engine.put(bytes("last"), bytes("in the log"));
  return engine;
}

it.each(process.env.RINGBENCH_NIGHTLY === "1" ? ["ENOSPC", "EIO"] : ["EIO"])(
  "an lsm checkpoint that fails with %s leaves an empty folder, and can be retried",
  async (code) => {
    const counted = new FaultyFileSystem({}, new MemoryFileSystem());
    const reference = await createFilledStore(counted);
    const first = counted.operations + 1;
    await reference.checkpoint(TARGET);
    const last = counted.operations;
    await reference.close();
    expect(last - first).toBeGreaterThan(8);
    let failures = 0;
    for (let failAt = first; failAt <= last; failAt += STRIDE) {
      const label = `${code} at operation ${failAt - first}`;
      const memory = new MemoryFileSystem();
      const fileSystem = new FaultyFileSystem({ failAt, code, partial: 0.5 }, memory);
      const engine = await createFilledStore(fileSystem);
      const failure = await engine.checkpoint(TARGET).then(
        () => undefined,
        (error: unknown) => error,
      );
      if (failure !== undefined) {
        failures++;
        expect(failure, label).toBeInstanceOf(EngineError);
        expect(memory.listSync(TARGET), label).toEqual([]);
        await engine.checkpoint(TARGET);
      }
      const copy = await openTinyLsm(memory, { dir: TARGET });
      expect(await readContents(copy), label).toEqual(await readContents(engine));
      await copy.close();
      await engine.close();
    }
    expect(failures).toBeGreaterThan(5);
  },
);
