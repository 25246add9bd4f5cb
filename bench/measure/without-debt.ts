// Wraps an engine so that each write waits until there is no compaction debt.
//
// At full speed an LSM tree postpones compactions, so it writes less and uses more space than it
// would in the long run. Published amplification values are for stores whose compactions keep up.

import type { Batch, Engine, MaybePromise } from "../../engines/engine.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import type { Timer } from "./timer.ts";

const CHECK_NS = 1e6;
/**
 * If the debt does not fall for this long, compaction has stalled, and the write proceeds anyway.
 */
const STILL_NS_MAX = 10e9;

/**
 * Returns a proxy of the engine whose writes wait for compactions. An engine that compacts only
 * during writes is returned unchanged, because waiting would not reduce its debt.
 */
export function withoutDebt(engine: Engine, timer: Timer, clock: Clock): Engine {
  if (engine.supports.compactsOnWrites) return engine;
  const debtBytes = () => engine.stats().compactionDebtBytes ?? 0;
  const settled = async () => {
    let [lowest, sinceNs] = [debtBytes(), clock.now()];
    while (lowest > 0 && clock.now() - sinceNs < STILL_NS_MAX) {
      await new Promise<void>((resolve) => timer.after(CHECK_NS, resolve));
      const left = debtBytes();
      if (left < lowest) [lowest, sinceNs] = [left, clock.now()];
    }
  };
  /**
   * @param copy copies the arguments and returns the deferred write, because the caller reuses its
   *        buffers
   */
  const write = (now: () => MaybePromise<void>, copy: () => () => MaybePromise<void>) => {
    return debtBytes() === 0 ? now() : settled().then(copy());
  };
  const writes: Pick<Engine, "put" | "delete" | "batch"> = {
    put: (key, value) =>
      write(
        () => engine.put(key, value),
        () => {
          const [ownKey, ownValue] = [key.slice(), value.slice()];
          return () => engine.put(ownKey, ownValue);
        },
      ),
    delete: (key) =>
      write(
        () => engine.delete(key),
        () => {
          const own = key.slice();
          return () => engine.delete(own);
        },
      ),
    batch: (batch: Batch) => settled().then(() => engine.batch(batch)),
  };
  const others = new Map<PropertyKey, unknown>(Object.entries(writes));
  return new Proxy(engine, {
    get(_, name) {
      if (others.has(name)) return others.get(name);
      const value: unknown = Reflect.get(engine, name, engine);
      if (typeof value !== "function") return value;
      const method = value.bind(engine);
      others.set(name, method);
      return method;
    },
  });
}
