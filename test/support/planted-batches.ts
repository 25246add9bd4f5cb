// Writes variants of the `memory` engine whose batches have a fault.

import path from "node:path";
import { writeEngineVariant } from "./changed-engine.ts";

/**
 * Writes the module of an engine that always logs at `os`, and returns its path.
 *
 * @param body source code of its method `batch(given)`. It may use `real`, the sound engine;
 *        `slice(from, to)`, which copies some of the writes; `EngineError`; and `sincePut`, the
 *        number of batches since the first put, which only a writer that will be killed makes.
 */
export function writeBatchVariant(dir: string, name: string, body: string, supports = "{}") {
  const library = JSON.stringify(path.resolve("engines/public.ts"));
  const open = `async (options) => {
    const { EngineError, WriteBatch } = await import(${library});
    const real = await memoryModule.open({ ...options, durability: "os" });
    let sincePut;
    const own = {
      durability: options.durability,
      supports: engine.supports,
      put(key, value) {
        if (key.length === 1) sincePut = 0;
        return real.put(key, value);
      },
      batch(given) {
        if (sincePut !== undefined) sincePut++;
        const slice = (from, to) => {
          const part = new WriteBatch();
          let i = 0;
          given.forEach((key, value) => {
            if (i >= from && i < to) value ? part.put(key, value) : part.delete(key);
            i++;
          });
          return part;
        };
        ${body}
      },
    };
    const get = (_, key) => own[key] ?? real[key]?.bind?.(real) ?? real[key];
    return new Proxy(real, { get });
  }`;
  const changes = `{ supports: { ...memoryModule.supports, ...${supports} }, open: ${open} }`;
  return writeEngineVariant(dir, name, changes);
}

/** One client stays between the halves of a batch, so that the first kill finds it there. */
export const STOPS_HALFWAY = `if (sincePut !== 1) return real.batch(given);
  real.batch(slice(0, given.count / 2));
  return new Promise(() => {});`;

export const DROPS_LAST_WRITE =
  "return real.batch(given.count > 500 ? slice(0, given.count - 1) : given);";
