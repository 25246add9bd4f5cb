// The calls that most cases are made of. A key or a value may be given as text.
//
// A mirrored write goes to both the engine and its model. It returns the engine's own result, so a
// case can issue several in one tick.

import type { Batch, Engine, MaybePromise } from "../engine.ts";
import { encodeText, makePattern } from "./bytes.ts";
import { expectBytes } from "./expect.ts";
import { Model } from "./model.ts";

type TextOrBytes = string | Uint8Array;

function toBytes(data: TextOrBytes): Uint8Array {
  return typeof data === "string" ? encodeText(data) : data;
}

export function putMirrored(
  engine: Engine,
  model: Model,
  key: TextOrBytes,
  value: TextOrBytes,
): MaybePromise<void> {
  model.put(toBytes(key), toBytes(value));
  return engine.put(toBytes(key), toBytes(value));
}

export function deleteMirrored(engine: Engine, model: Model, key: TextOrBytes): MaybePromise<void> {
  model.delete(toBytes(key));
  return engine.delete(toBytes(key));
}

export function batchMirrored(engine: Engine, model: Model, batch: Batch): MaybePromise<void> {
  batch.forEach((key, value) => {
    if (value === undefined) model.delete(key);
    else model.put(key, value);
  });
  return engine.batch(batch);
}

/** Puts `makePattern(i, valueBytes)` under the keys `k0`, `k1` and so on. Returns their model. */
export async function putNumbered(engine: Engine, count: number, valueBytes: number) {
  const model = new Model();
  for (let i = 0; i < count; i++) {
    await putMirrored(engine, model, `k${i}`, makePattern(i, valueBytes));
  }
  return model;
}

/** Expects that `get` returns this value; undefined stands for an absent key. */
export async function expectValue(
  engine: Engine,
  key: TextOrBytes,
  expected: TextOrBytes | undefined,
  label: string,
): Promise<void> {
  const bytes = expected === undefined ? undefined : toBytes(expected);
  expectBytes(await engine.get(toBytes(key)), bytes, label);
}
