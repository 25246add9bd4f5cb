// `ringbench ycsb load|run`: replaces YCSB's client, with the same flags, files and output.

import { Command } from "commander";
import { DRIVER_NAMES } from "../../../engines/drivers/catalog.ts";
import { engineNames } from "../../../engines/registry.ts";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import type { ClientProperties } from "../../../workloads/ycsb/core-settings.ts";
import { guardCommandOutputs } from "../../cli/command-outputs.ts";
import type { CliContext } from "../../cli/context.ts";
import { type AddressFlags, readClusterAddresses } from "../../cli/flags/cluster-address.ts";
import { addFields, addSharedFlags, readSpec } from "../../cli/flags/spec-flags.ts";
import { explainBinding, explainBindingProperty } from "../../cli/flags/ycsb-names.ts";
import { restartWithMemoryLimit } from "../../cli/memory-limits.ts";
import { reportClaims } from "../../cli/terminal/claims-text.ts";
import { runMeasuringCommand } from "../../cli/terminal/measuring.ts";
import { provideNamedEngines } from "../../cli/terminal/named-engines.ts";
import type { Emit } from "../../run/events.ts";
import { toFailure } from "../../run/failure.ts";
import { getFlagName, WITH_CODE } from "../../spec/fields.ts";
import { LOCAL_STORES } from "../../spec/store-addresses.ts";
import { type Exit, UsageError } from "../../system/usage.ts";
import { formatClearAdvice } from "../databases/store-address.ts";
import { formatYcsbStatusLine, listYcsbOutputs, writeYcsbOutput } from "./files.ts";
import { prepareYcsb, type YcsbOptions } from "./method/method.ts";
import { planYcsb, type YcsbPlan } from "./method/plan.ts";
import {
  ADDRESS_FIELDS,
  OWN_FIELDS,
  type PhaseName,
  RUN_SETTINGS,
  YCSB_FIELDS,
} from "./method/spec.ts";
import { suggestAfterYcsb } from "./next-step.ts";

export function createYcsbCommand(context: CliContext, done: (exit: Exit) => void): Command {
  const command = new Command("ycsb").helpCommand(false).addHelpText("after", EXAMPLE);
  for (const phase of ["load", "run"] as const) {
    command.addCommand(createPhaseCommand(phase, context, done));
  }
  return command;
}

const EXAMPLE = `
Examples:
  $ ringbench ycsb load --engine hashlog --dir data --preset workloada -p recordcount=100000
  $ ringbench ycsb run --engine hashlog --dir data --preset workloada -p recordcount=100000 \\
      -p operationcount=200000 -threads 8 -s
  $ ringbench ycsb load --store redis://127.0.0.1:6379 --preset workloada -p recordcount=100000
  $ ringbench ycsb run --store redis --preset workloada -p recordcount=100000
  $ ringbench ycsb run --engine hashlog --dir data --preset workloadb -p recordcount=100000 \\
      -target 5000
  $ ringbench ycsb run --engine hashlog --dir data --preset workloadb -p recordcount=100000 \\
      -threads 1,16
  $ ringbench ycsb load --engine hashlog --dir data -P YCSB/workloads/workloada
  $ ringbench ycsb load --engine hashlog --nodes 3 --dir nodes --preset workloadb
  $ ringbench ycsb run --engine hashlog --nodes 3 --r 2 --w 2 --dir nodes --preset workloadb \\
      -threads 64
  $ ringbench ycsb run --cluster 127.0.0.1:7101 --preset workloadb -threads 256

--preset selects a built-in YCSB core workload; -P reads the workload files that ship with YCSB
(the workloads folder of github.com/brianfrankcooper/YCSB). A data folder belongs to one engine
or to one cluster. --nodes runs an in-process cluster, in which every node uses the engine.
Lists of values, such as -threads 1,16, produce one run for each combination.
--store takes the address of a database, or one of ${LOCAL_STORES.join(", ")}:
that server is then started, and discarded with its records afterwards, so ycsb run loads them too.

Engines: ${engineNames().join(", ")}, or the path or package of your own.
Drivers, built on first use: ${DRIVER_NAMES.join(", ")}.
-P, -p, -threads, -target, -s and -l work as in YCSB. Extra properties begin with "ringbench.".`;

/** The flags that this file reads directly; all others are read into the spec. */
interface YcsbFlags extends AddressFlags {
  readonly db?: string;
  readonly dir?: string;
  readonly store?: string;
  readonly watch?: true;
  readonly out?: string;
  readonly json?: true;
}

function createPhaseCommand(
  phase: PhaseName,
  context: CliContext,
  done: (exit: Exit) => void,
): Command {
  const description =
    phase === "load" ? "insert the records of a workload" : "run the operations of a workload";
  const fields = [...OWN_FIELDS, WITH_CODE];
  const command = addFields(new Command(phase).description(description), fields);
  // `--dir` is among the fields, because it holds the records between the phases.
  addSharedFlags(command, { dir: false, keep: false, dryRun: false, verbose: false });
  const { all } = YCSB_FIELDS[phase];
  addFields(command, [...RUN_SETTINGS[phase].all, ...ADDRESS_FIELDS]);
  // Only the cluster settings remain; they come last in the help.
  const added = new Set(command.options.map((option) => option.name()));
  const rest = all.filter((field) => !added.has(getFlagName(field)));
  return addFields(command, rest)
    .addHelpText("after", EXAMPLE)
    .action(async (flags: YcsbFlags) => {
      const { db, dir } = flags;
      if (db !== undefined) throw new UsageError(`-db is not supported; ${explainBinding(db)}`);
      const plan = planYcsb(phase, readSpec(command, all), explainBindingProperty);
      await guardCommandOutputs(command, listYcsbOutputs(plan.runs[0].resolved.client));
      // A restarted command would compile under the memory limit of the engine.
      await provideNamedEngines(context, [plan.runs[0].spec.engine ?? []].flat());
      const exit = plan.startsServer
        ? undefined
        : await restartWithMemoryLimit(plan.memoryBytes, dir);
      done(exit ?? (await measure(context, plan, flags, command)));
    });
}

function measure(
  context: CliContext,
  plan: YcsbPlan,
  flags: YcsbFlags,
  command: Command,
): Promise<Exit> {
  const { client } = plan.runs[0].resolved;
  const isWatching = flags.watch === true;
  const isJson = flags.json === true;
  // With -s, standard error is reserved for status lines, unless --watch is given too.
  const isQuiet = !isWatching && (client.status || context.stderr.isTTY !== true);
  return runMeasuringCommand(context, command, {
    omitsNotes: true,
    out: flags.out,
    isQuiet,
    isWatching,
    prepare: (session) => {
      const options: YcsbOptions = {
        program: context.program,
        connect: async (onPeer) => {
          const { connectToCluster } = await import("../../cli/flags/cluster-connection.ts");
          const connection = await connectToCluster(context, flags, onPeer);
          return { connection, addresses: readClusterAddresses(flags) };
        },
        status: client.status ? createStatusPrinter(client, session.emit) : undefined,
        ...(isQuiet && { onBegin: (label) => session.warn(`starting ${label}`) }),
      };
      return prepareYcsb(plan, options, session);
    },
    print: ({ result, details, failures }) => {
      try {
        writeYcsbOutput(context, result, client, isJson);
      } catch (error) {
        // An earlier failure is the cause, and determines the exit code.
        if (failures.length === 0) throw error;
        context.warn(toFailure(error).line);
      }
      for (const line of details.findings) context.warn(line);
      if (command.name() === "load" && flags.store !== undefined)
        context.warn(describeLoadedRecords(context, plan, flags.store));
      return reportClaims(context, result, isJson);
    },
    findEngine: () => plan.runs[0].run.engine,
    suggest: (finished) => suggestAfterYcsb(finished, plan),
  });
}

function describeLoadedRecords(context: CliContext, plan: YcsbPlan, store: string): string {
  return plan.startsServer
    ? `${store} has been stopped, and its records discarded: ycsb run --store ${store} ` +
        "loads its own records"
    : `the records are kept for ycsb run; ${formatClearAdvice(context, store)}`;
}

function createStatusPrinter(
  { statusIntervalSec, label }: ClientProperties,
  emit: Emit,
): YcsbOptions["status"] {
  return {
    intervalNs: statusIntervalSec * 1e9,
    print: (progress, operations) => {
      // YCSB counts operations regardless of their outcome (see its ClientThread).
      const all = { ...progress, opsPerSec: progress.answeredPerSec };
      emit({ type: "info", message: formatYcsbStatusLine(label, wallClockMs(), all, operations) });
    },
  };
}
