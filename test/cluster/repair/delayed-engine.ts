// Wraps an engine so that writes are applied in order after a random delay, and reads are delayed
// too. The engine contract allows this, and it happens with a native store or a full memtable.

import type { Engine } from "../../../engines/engine.ts";
import type { Random } from "../../../workloads/random.ts";

const DELAY_MAX_MS = 20;

export function createDelayedEngine(
  engine: Engine,
  random: Random,
  sleep: (ms: number) => Promise<void>,
): Engine {
  let writes: Promise<unknown> = Promise.resolve();
  const enqueueWrite = <T>(work: () => T | Promise<T>): Promise<T> => {
    const waiting = sleep(random.nextDouble() * DELAY_MAX_MS);
    const done = Promise.all([writes, waiting]).then(work);
    writes = done.catch(() => {});
    return done;
  };
  return new Proxy(engine, {
    get(target, name) {
      switch (name) {
        case "put":
          return (key: Uint8Array, value: Uint8Array) => {
            const keyCopy = key.slice();
            const valueCopy = value.slice();
            return enqueueWrite(() => target.put(keyCopy, valueCopy));
          };
        case "delete":
          return (key: Uint8Array) => {
            const keyCopy = key.slice();
            return enqueueWrite(() => target.delete(keyCopy));
          };
        case "flush":
          return () => enqueueWrite(() => target.flush());
        case "get":
          return async (key: Uint8Array) => {
            const keyCopy = key.slice();
            await sleep(random.nextDouble() * DELAY_MAX_MS);
            return target.get(keyCopy);
          };
        default: {
          const value = Reflect.get(target, name) as unknown;
          return typeof value === "function" ? value.bind(target) : value;
        }
      }
    },
  });
}
