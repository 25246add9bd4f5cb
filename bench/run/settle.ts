// Lets an engine do what its writes have left for later: syncs, compactions and merges.

import type { Engine, MaybePromise } from "../../engines/engine.ts";
import { systemClock } from "../../engines/storage/machine.ts";
import { checkCompactions } from "../measure/background-failure.ts";
import { CostMeter, ownAccounts } from "../measure/costs.ts";
import type { Settling } from "../measure/result.ts";
import { systemTimer } from "../measure/timer.ts";
import { syncFiles } from "./data-files.ts";
import { debtBytesOf, type ProcessSigns, untilIdle } from "./until-idle.ts";

interface SettleOptions {
  /** Folder of the engine, which is in this process. */
  readonly dir: string;
  readonly engine: Pick<Engine, "stats" | "supports">;
  /** Syncs what the engine keeps in memory; a scratch store has no need of it. */
  readonly flush?: () => MaybePromise<void>;
  /** Asked now and then whether to end early. */
  readonly isOver?: () => boolean;
  /** Called now and then with the bytes that are left to compact. */
  readonly onDebt?: (bytes: number) => void;
}

const SIGNS: ProcessSigns = {
  clock: systemClock,
  timer: systemTimer,
  writtenBytes,
  cpuNs() {
    const { user, system } = ownAccounts.cpuUsage();
    return 1000 * (user + system);
  },
};

export async function settle({
  dir,
  engine,
  flush,
  isOver = () => false,
  onDebt = () => {},
}: SettleOptions): Promise<Settling> {
  const meter = new CostMeter();
  const startNs = systemClock.now();
  await flush?.();
  syncFiles(dir);
  const syncNs = systemClock.now() - startNs;
  const debtBytes = () => debtBytesOf(engine);
  const { workNs, leftBytes } = await untilIdle(SIGNS, { debtBytes, isOver, onDebt });
  checkCompactions(engine.stats());
  const idleNs = systemClock.now();
  syncFiles(dir);
  const compactionNs = workNs + systemClock.now() - idleNs;
  return { syncNs, compactionNs, leftBytes, costs: meter.end() };
}

/** Bytes that this process wrote to files so far; undefined where the system does not tell. */
export function writtenBytes(): number | undefined {
  try {
    const text = new TextDecoder().decode(ownAccounts.files.readFileSync("/proc/self/io"));
    return Number(/^wchar: (\d+)/m.exec(text)![1]);
  } catch {
    return undefined;
  }
}
