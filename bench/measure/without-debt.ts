// Wraps an engine so that each write waits until there is no compaction debt.
//
// At full speed an LSM tree postpones compactions, so it writes less and uses more space than it
// would in the long run. Published amplification values are for stores whose compactions keep up.

import { WriteBatch } from "../../engines/batch.ts";
import type { Engine, MaybePromise } from "../../engines/engine.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import { sleep, type Timer } from "./time/timer.ts";

const POLL_INTERVAL_NS = 1e6;
/**
 * If the debt does not fall for this long, compaction has stalled, and the write proceeds anyway.
 */
const STALL_TIMEOUT_NS = 10e9;
/** Reading the debt may take 1 / COST_DIVISOR of the time. For Pebble, it costs twenty writes. */
const COST_DIVISOR = 50;

/**
 * Returns a proxy of the engine whose writes wait for compactions. An engine that compacts only
 * during writes is returned unchanged, because waiting would not reduce its debt.
 */
export function throttleToCompactions(engine: Engine, timer: Timer, clock: Clock): Engine {
  if (engine.supports.compactsOnWrites) return engine;
  const readDebtBytes = () => engine.stats().compactionDebtBytes ?? 0;
  const waitForCompactions = async () => {
    let lowest = readDebtBytes();
    let sinceNs = clock.now();
    while (lowest > 0 && clock.now() - sinceNs < STALL_TIMEOUT_NS) {
      await sleep(timer, POLL_INTERVAL_NS);
      const left = readDebtBytes();
      if (left < lowest) [lowest, sinceNs] = [left, clock.now()];
    }
  };
  let nextCheckNs = 0;
  const isFreeOfDebt = () => {
    const startNs = clock.now();
    if (startNs < nextCheckNs) return true;
    if (readDebtBytes() > 0) return false;
    nextCheckNs = startNs + COST_DIVISOR * (clock.now() - startNs);
    return true;
  };
  /**
   * @param copy copies the arguments and returns the deferred write, because the caller reuses its
   *        buffers
   */
  const write = (writeNow: () => MaybePromise<void>, copy: () => () => MaybePromise<void>) => {
    return isFreeOfDebt() ? writeNow() : waitForCompactions().then(copy());
  };
  const writes: Pick<Engine, "put" | "delete" | "batch"> = {
    put: (key, value) =>
      write(
        () => engine.put(key, value),
        () => {
          const keyCopy = key.slice();
          const valueCopy = value.slice();
          return () => engine.put(keyCopy, valueCopy);
        },
      ),
    delete: (key) =>
      write(
        () => engine.delete(key),
        () => {
          const keyCopy = key.slice();
          return () => engine.delete(keyCopy);
        },
      ),
    batch: (batch) =>
      write(
        () => engine.batch(batch),
        () => {
          const copy = WriteBatch.unpack(WriteBatch.of(batch).pack());
          return () => engine.batch(copy);
        },
      ),
  };
  const methods = new Map<PropertyKey, unknown>(Object.entries(writes));
  return new Proxy(engine, {
    get(_, name) {
      if (methods.has(name)) return methods.get(name);
      const value: unknown = Reflect.get(engine, name, engine);
      if (typeof value !== "function") return value;
      const method = value.bind(engine);
      methods.set(name, method);
      return method;
    },
  });
}
