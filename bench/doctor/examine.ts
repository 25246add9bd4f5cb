// Checks, in about five seconds, whether this machine is suitable for benchmarks:
//
// 1. Read the kernel's settings and counters.
// 2. Measure timers, disk and CPU one after another, since they would disturb each other.
// 3. Read the counters again. The difference shows the activity of other processes.

import type { Environment } from "../../reports/model/result.ts";
import type { DoctorCheck } from "./check.ts";
import { runEnvironmentChecks } from "./environment.ts";
import { runCounterChecks, runSettingChecks, takeSample } from "./kernel-checks.ts";
import { checkLogMapping } from "./log-mapping.ts";
import { checkLoad } from "./machine-load.ts";
import {
  checkFreeSpace,
  checkNoise,
  checkSync,
  checkTimer,
  type ExaminedMachine,
} from "./measured-checks.ts";

export interface ExamineOptions {
  readonly machine: ExaminedMachine;
  readonly environment: Omit<Environment, "warnings">;
  /** An empty directory on the disk to measure. The checks leave files in it. */
  readonly dir: string;
  /** Free bytes on that disk. */
  readonly freeBytes: number;
  /** Measures how many of our cores other programs use, on a system without /proc/stat. */
  readonly measureTakenCores: (cores: number) => number;
  /** Ends the examination early; the remaining checks are unknown. */
  readonly signal: AbortSignal;
  /** Called before each measurement. */
  readonly onStep: (description: string) => void;
}

export async function examineMachine(options: ExamineOptions): Promise<DoctorCheck[]> {
  const { machine, environment, dir, signal, onStep } = options;
  const { clock, files } = machine;
  const startNs = clock.now();
  const before = takeSample(files);
  const step = (description: string) => {
    if (!signal.aborted) onStep(description);
  };
  step("timer latency");
  const timer = await checkTimer(machine, signal);
  step("disk sync latency");
  const sync = await checkSync(machine, signal, dir);
  step("CPU noise");
  const noise = await checkNoise(machine, signal);
  const after = takeSample(files);
  const { cores } = environment;
  const counted = runCounterChecks(before, after, clock.now() - startNs).map((check) => {
    const isMissing = check.name === "other processes" && after.cpu === undefined;
    return isMissing ? checkLoad(options.measureTakenCores(cores), cores) : check;
  });
  // List the likely causes before the measurements that they affect.
  return [
    ...counted,
    ...runEnvironmentChecks(environment),
    ...runSettingChecks(files),
    noise,
    timer,
    sync,
    checkLogMapping(files, dir),
    checkFreeSpace(options.freeBytes),
  ];
}
