// `ringbench engines`: compares several engines under the same workload and durability.

import type { Command } from "commander";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import { formatDuration } from "../../../../reports/text/format.ts";
import { captureEnvironment } from "../../../doctor/environment.ts";
import type { RunProgress } from "../../../measure/progress.ts";
import { makeResult } from "../../../measure/result.ts";
import { type CompareOptions, compareEngines } from "../../../methods/engines/compare-engines.ts";
import { comparisonConfig } from "../../../methods/engines/config.ts";
import { suiteStores } from "../../../methods/engines/served-stores.ts";
import { checkCanBeCold } from "../../../run/cold.ts";
import { forecastRuns } from "../../../run/estimate.ts";
import { createExecutor, createRunExecutor } from "../../../run/executor.ts";
import { dataFolder, withKeptStores } from "../../../run/kept-folder.ts";
import type { KeptStores } from "../../../run/kept-stores.ts";
import { checkLimits } from "../../../run/memory-limits.ts";
import { StartedServers } from "../../../run/started-servers.ts";
import { storeIn } from "../../../run/store-address.ts";
import { type ComparedStore, type StoreBeside, suiteRuns } from "../../../run/suite.ts";
import { checkCores, type SkippedEngine, warnOfCores } from "../../../spec/engine-list.ts";
import { parseTimeIn } from "../../../spec/numbers.ts";
import type { PartSettings } from "../../../spec/table.ts";
import { checkDataFolder, checkReportFolder } from "../../../system/folders.ts";
import { type Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { parseClusters } from "../../flags/cluster-flags.ts";
import { repeatable } from "../../flags/repeatable.ts";
import { saveCommand } from "../../flags/save-command.ts";
import { allowLimits } from "../../memory-limits.ts";
import { conclude } from "../../terminal/conclude.ts";
import { withBuckets } from "../../terminal/histogram-text.ts";
import { Interrupt } from "../../terminal/interrupt.ts";
import { IntervalLines } from "../../terminal/interval-lines.ts";
import { ProgressView } from "../../terminal/progress.ts";
import {
  type AskedSuite,
  askedOfFaults,
  askedSuite,
  checkFaultFlags,
  type EnginesFlags,
  enginesCommand,
  FAULTS,
} from "./flags.ts";
import { nativeStores, wantsDbBench } from "./native-stores.ts";

export function enginesVerb(context: CliContext, done: (exit: Exit) => void): Command {
  return enginesCommand().action(async (flags: EnginesFlags, command: Command) => {
    if (flags.suite === FAULTS) {
      checkFaultFlags(command);
      const { runFaultSuite } = await import("./fault-suite.ts");
      const asked = askedOfFaults(flags);
      await saveCommand(context, command);
      done(await runFaultSuite(context, flags, asked));
      return;
    }
    for (const name of ["case", "schema"] as const) {
      if (flags[name] !== undefined) throw new UsageError(`--${name} is for --suite faults`);
    }
    const all = wantsDbBench(flags) || command.getOptionValueSource("suite") === "cli";
    const asked = askedSuite(flags, all);
    const limits = asked.part.memory?.map((memoryBytes) => ({ memoryBytes })) ?? [];
    const exit = await allowLimits(limits);
    const compare = async (stores: KeptStores | undefined) => {
      const started = new StartedServers(context, dataParentOf(context, flags));
      try {
        const part = await withAddress(asked.part, started);
        const comparison = await planComparison(context, flags, { ...asked, part }, stores);
        await saveCommand(context, command);
        return await measure(context, flags, { ...comparison, command });
      } finally {
        await started.close();
      }
    };
    done(exit ?? (await withKeptStores(context, flags.keep, compare)));
  });
}

/** Starts the database that `--store` names. */
async function withAddress<Part extends PartSettings>(
  part: Part,
  started: StartedServers,
): Promise<Part> {
  const [store] = part.store ?? [];
  if (store?.address === undefined) return part;
  const address = await started.addressOf(store.address, part.durability[0]!);
  return { ...part, store: [{ ...store, address }] };
}

interface PlannedComparison
  extends Pick<CompareOptions, "suite" | "asked" | "repeat" | "dataParent" | "execute"> {
  readonly part: PartSettings;
  readonly others: readonly StoreBeside[];
  readonly leftOut: readonly SkippedEngine[];
}

/** Rejects with UsageError, and with StoreError for a store that cannot be measured. */
async function planComparison(
  context: CliContext,
  flags: EnginesFlags,
  { suite, part, common }: AskedSuite,
  stores: KeptStores | undefined,
): Promise<PlannedComparison> {
  const clusters = part.durability.map((level) => parseClusters(flags, level))[0]!;
  const { clients, cores = [1] } = part.load[0]!;
  const generators = checkCores(cores, Math.max(...clients), "--clients");
  checkReportFolder(flags.out);
  const dataParent = dataParentOf(context, flags);
  if (flags.cold) checkCanBeCold(dataParent);
  const execute = createExecutor(context, { dataParent, seed: common.seed, stores });
  const native = nativeStores(flags, part.engine);
  const served = await suiteStores(context, storeIn(part), { suite, execute });
  const others = [...native.stores, ...served];
  const asked = suiteRuns(part, clusters, others).map((run) => ({ ...run, ...common }));
  await checkLimits(asked, createRunExecutor(context, { dataParent }));
  warnOfCores(context, generators);
  const { repeat } = part;
  return { suite, part, asked, others, repeat, dataParent, execute, leftOut: native.skipped };
}

async function measure(
  context: CliContext,
  flags: EnginesFlags,
  { part, leftOut, command, ...comparison }: PlannedComparison & { readonly command: Command },
): Promise<Exit> {
  const { asked, others, dataParent } = comparison;
  const { benchmarks, seed } = asked[0]!;
  const progress = new ProgressView({
    stream: context.stderr,
    phases: benchmarks.length * part.repeat * asked.length,
    ...{ quiet: false, colour: context.colour, watch: flags.watch === true },
  });
  const { clock, timer } = context;
  const interrupt = new Interrupt({ clock, warn: progress.warn });
  const startedAtMs = wallClockMs();
  const environment = captureEnvironment(dataParent);
  try {
    const { signal } = interrupt;
    const options: CompareOptions = {
      ...{ ...comparison, timer, signal },
      forecast: async (runs) => {
        const tell = (leftMs: number) => progress.line(`about ${formatDuration(leftMs)} left`);
        const trial = {
          signal,
          execute: createRunExecutor(context, { dataParent, limitMs: 5000 }),
        };
        const { totalMs, ended } = await forecastRuns(runs, { ...trial, clock, tell });
        if (totalMs >= TOLD_MS_MIN) tell(totalMs);
        return ended;
      },
      progress: withIntervals(progress, flags),
      onState: progress.onState,
      onSkipped: ({ engine, reason }) => context.warn(`engine ${engine} is left out: ${reason}`),
    };
    leftOut.forEach(options.onSkipped);
    const { failure, ...outcome } = await compareEngines(options);
    const { stores } = outcome;
    const skipped = [...outcome.skipped, ...leftOut];
    const isBeside = ({ name, cluster }: ComparedStore) =>
      cluster !== undefined || others.some((other) => other.name === name);
    // Engines have the names that were asked for.
    const names = new Set([...part.engine, ...stores.filter(isBeside)].map(({ name }) => name));
    const warnings = [environment, ...stores].flatMap((each) => each.warnings ?? []);
    const made = makeResult({
      kind: "engines",
      title: `${comparison.suite.name}: ${[...names].join(", ")}`,
      ...{ startedAtMs, seed, ...outcome, skipped },
      ...(await repeatable(context, command, {
        ...{ rows: outcome.rows, own: ownFlags(part) },
        runs: asked.filter(({ engine }) => part.engine.some(({ name }) => name === engine)),
      })),
      environment: { ...environment, warnings: [...new Set(warnings)] },
      config: comparisonConfig({ ...comparison, part }, stores),
    });
    return await conclude(context, {
      result: flags.histogram === true ? withBuckets(made) : made,
      histogram: flags.histogram === true,
      failure,
      interrupted: signal.aborted,
      isAllAbsent: skipped.length > 0 && skipped.every(({ isAbsent }) => isAbsent),
      json: flags.json === true,
      out: flags.out,
    });
  } finally {
    interrupt.close();
  }
}

/** Defaults that depend on other flags, for the result. */
function ownFlags({ workload: [workload] }: PartSettings) {
  const { name: benchmarks, records, operations, value } = workload!;
  const isOne = operations === undefined && records.length === 1;
  return {
    ...{ benchmarks, value: value.map(String) },
    ...(isOne && { operations: records.map(String) }),
  };
}

/** Shorter comparisons have no estimate. */
const TOLD_MS_MIN = 30_000;

function withIntervals(progress: ProgressView, flags: EnginesFlags): RunProgress {
  const text = flags.statsIntervalSeconds;
  if (text === undefined) return progress;
  const seconds = parseTimeIn("s", "--stats-interval-seconds", text, { min: 0.1 });
  return new IntervalLines(progress, seconds);
}

function dataParentOf(context: CliContext, flags: EnginesFlags): string {
  if (flags.keep !== undefined) return dataFolder(context, flags);
  const [flag, given] =
    flags.dir === undefined && flags.out !== undefined
      ? ["--out", flags.out]
      : ["--dir", flags.dir];
  return checkDataFolder(context, flag, given);
}
