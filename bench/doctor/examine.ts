// Examines within about five seconds whether this machine is fit for benchmarks:
//
//  1. read the settings and the counters of the kernel;
//  2. measure timers, disk and CPU in turn, since they would disturb each other;
//  3. read the counters again: the difference shows the activity of other processes.

import type { Environment } from "../../reports/model/result.ts";
import type { Check } from "./check.ts";
import { environmentChecks } from "./environment.ts";
import { countedChecks, settingChecks, takeSample } from "./kernel-checks.ts";
import { checkLogMapping } from "./log-mapping.ts";
import {
  checkFreeSpace,
  checkNoise,
  checkSync,
  checkTimer,
  type ExaminedMachine,
} from "./measured-checks.ts";

export interface Examination {
  readonly machine: ExaminedMachine;
  readonly environment: Omit<Environment, "warnings">;
  /** An empty folder on the disk to measure; files remain in it. */
  readonly dir: string;
  /** Free bytes on that disk. */
  readonly freeBytes: number;
  /** Ends the examination early; the remaining checks are unknown. */
  readonly signal: AbortSignal;
  /** Called before each measurement. */
  readonly onStep: (what: string) => void;
}

export async function examine(examination: Examination): Promise<Check[]> {
  const { machine, environment, dir, signal, onStep } = examination;
  const { clock, files } = machine;
  const startNs = clock.now();
  const before = takeSample(files);
  const step = (what: string) => {
    if (!signal.aborted) onStep(what);
  };
  step("how late timers are");
  const timer = await checkTimer(machine, signal);
  step("how long the disk takes");
  const sync = await checkSync(machine, signal, dir);
  step("how even the CPU is");
  const noise = await checkNoise(machine, signal);
  const after = takeSample(files);
  // Causes precede their effects.
  return [
    ...countedChecks(before, after, clock.now() - startNs),
    ...environmentChecks(environment),
    ...settingChecks(files),
    noise,
    timer,
    sync,
    checkLogMapping(files, dir),
    checkFreeSpace(examination.freeBytes),
  ];
}
