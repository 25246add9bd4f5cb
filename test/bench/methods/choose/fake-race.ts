// Runs a race on the fake executor, in virtual time. A trial of one workload takes 2 s.

import path from "node:path";
import { buildChoice } from "../../../../bench/methods/choose/choice/choice.ts";
import {
  parseRequirements,
  type Requirement,
} from "../../../../bench/methods/choose/choice/requirements.ts";
import { raceEngines } from "../../../../bench/methods/choose/race/race.ts";
import { ROUNDS_MIN } from "../../../../bench/methods/choose/race/rounds.ts";
import { listResultRows, SideBySide } from "../../../../bench/methods/choose/race/trials.ts";
import type { PlannedRun } from "../../../../bench/plan/planned-run.ts";
import type { ExecuteTrial } from "../../../../bench/run/execute-trial.ts";
import { Deadline } from "../../../../bench/run/time/deadline.ts";
import type { FakeOptions } from "../../../support/fake-executor.ts";
import { createHost, withFlags } from "../../../support/side-by-side.ts";
import { createTimedExecutor } from "../../../support/timed-executor.ts";
import { newDir } from "../../cli/new-dir.ts";

export interface FakeRace extends Pick<FakeOptions, "amendRow" | "latencyNs"> {
  /** The operations per second of each engine. Trials vary around them by 1 %. */
  readonly speeds: Readonly<Record<string, number>>;
  /** Returns the speed of a run, if it is not the engine's usual one. */
  readonly changeSpeed?: (run: PlannedRun) => number | undefined;
  /** Called before each trial, which fails if it throws. */
  readonly onTrial?: (run: PlannedRun, interrupt: () => void) => void;
  /** Called when a run has ended. */
  readonly onRow?: (run: PlannedRun) => void;
  /** Default: 48, which is eight rounds of three engines. */
  readonly seconds?: number;
  /** Default: only `workloadc`. */
  readonly workloads?: readonly string[];
  readonly need?: string;
  readonly trialsMin?: number;
  readonly ratePerSec?: number;
  readonly hasSustainedRuns?: true;
  readonly deadlineSeconds?: number;
}

const SUSTAINED_SECONDS = 10;
const SUSTAINED_RESERVED_MS = 18_000;

export function isSustained({ workload }: PlannedRun): boolean {
  return workload.operations === 0 && workload.seconds! > 1;
}

export async function runFakeRace(options: FakeRace) {
  const { speeds, seconds = 48, workloads = ["workloadc"], need, deadlineSeconds } = options;
  const { ratePerSec, hasSustainedRuns } = options;
  const names = Object.keys(speeds);
  const timed = createTimedExecutor({
    ...options,
    // The process that only reopens a store takes no time.
    overheadMs: ({ repeat }) => (repeat === 0 ? 0 : 1000),
    opsPerSec: (run) => {
      const jitter = 0.01 * (((run.repeat + names.indexOf(run.engine)) % 3) - 1);
      return (options.changeSpeed?.(run) ?? speeds[run.engine]!) * (1 + jitter);
    },
  });
  const stop = new AbortController();
  const executeTrial: ExecuteTrial = async function* (trial, ...rest) {
    options.onTrial?.(trial.runs[0]!, () => stop.abort());
    let done = 0;
    for await (const row of timed.executeTrial(trial, ...rest)) {
      options.onRow?.(trial.runs[done++]!);
      yield row;
    }
  };
  const dir = newDir();
  const { signal } = stop;
  const run = new SideBySide({
    // Kept stores are never loaded again, so the tests do not depend on when others are.
    engines: names.map((name) => {
      const kept = { dir: path.join(dir, name) };
      return { name, engine: name, settings: {}, kept };
    }),
    workloads: workloads.map((name) => ({ name, records: 10, valueBytes: 100, properties: {} })),
    shape: { warmupSeconds: 0, seconds: 1 },
    ...withFlags({ clients: 1, ...(ratePerSec && { rate: ratePerSec }) }),
    durability: "os",
    cacheBytes: 2 ** 20,
    seed: 1,
    dir,
    deadline: deadlineSeconds === undefined ? undefined : Deadline.start(timed, deadlineSeconds),
    ...createHost({ executeTrial, clock: timed.clock, signal }),
  });
  const requirements = need === undefined ? [] : (parseRequirements(need) as Requirement[]);
  const shared = { requirements, ratePerSec, ...(hasSustainedRuns && { hasSustainedRuns }) };
  const asked = workloads.map((workload) => ({ workload, ...shared }));
  const sustained = hasSustainedRuns && { seconds: SUSTAINED_SECONDS, reservedMs: 0 };
  const reservedMs = hasSustainedRuns ? SUSTAINED_RESERVED_MS : 0;
  const warn = () => {};
  const { trialsMin = ROUNDS_MIN } = options;
  const race = { asked, seconds, reservedMs, sustained, trialsMin, signal, warn };
  const outcome = await raceEngines(run, race);
  const { looks } = outcome;
  const choices = asked.map((each) => buildChoice(run.records, { ...each, looks }));
  const rows = listResultRows(run.records, workloads);
  return {
    ...outcome,
    choice: choices[0]!,
    choices,
    rows,
    /** Every trial that was begun. */
    trials: timed.trials,
    elapsedSeconds: timed.clock.now() / 1e9,
    /** Returns the rounds in which the engine was measured. */
    listRounds: (engine: string, workload = workloads[0]) => {
      return rows.flatMap((row) =>
        row.engine === engine && row.benchmark === workload ? row.run : [],
      );
    },
  };
}
