// `ringbench ycsb load|run`: replaces YCSB's client, with the same flags, files and output.

import path from "node:path";
import { Command } from "commander";
import type { Durability } from "../../../../engines/engine.ts";
import { EngineError } from "../../../../engines/errors.ts";
import { engineNames } from "../../../../engines/registry.ts";
import { OperationKind } from "../../../../workloads/workload.ts";
import type { CoreWorkload } from "../../../../workloads/ycsb/core-workload.ts";
import { PRESETS } from "../../../../workloads/ycsb/presets.ts";
import { cannotShare, canShare } from "../../../agents/generators.ts";
import type { StoreModule } from "../../../measure/store.ts";
import { Watch } from "../../../measure/watch.ts";
import { demandsOf, durabilityLimit, sizeLimit } from "../../../plan/engine-limits.ts";
import { isStarted, StartedServers } from "../../../run/started-servers.ts";
import { clearAdvice, openStore, storeIn } from "../../../run/store-address.ts";
import { checkEngineFile, warnOfCores } from "../../../spec/engine-list.ts";
import type { PartSettings } from "../../../spec/table.ts";
import { checkClusterFolder } from "../../../stores/cluster-folder.ts";
import { loadMeasured } from "../../../stores/measured-engine.ts";
import { LOCAL_STORES } from "../../../stores/served/start-local.ts";
import { checkDataFolder } from "../../../system/folders.ts";
import { type Exit, UsageError } from "../../../system/usage.ts";
import { type KeptStore, keptTarget } from "../../../targets/run-target.ts";
import type { CliContext } from "../../context.ts";
import { addClusterAddress, addressesOf } from "../../flags/cluster-address.ts";
import { addClusterFlags, parseClusters, parseRemoteCluster } from "../../flags/cluster-flags.ts";
import { WITH_CODE } from "../../flags/repeatable.ts";
import { saveCommand } from "../../flags/save-command.ts";
import { collect } from "../../flags/setting-flags.ts";
import { allowLimits, limitCommand } from "../../memory-limits.ts";
import {
  type AskedRun,
  addSettings,
  askedRuns,
  isRunning,
  type PhaseName,
  type StoreFlags,
  type YcsbFlags,
} from "./flags.ts";
import { type OpenedRun, runYcsb } from "./run.ts";

export function ycsbVerb(context: CliContext, done: (exit: Exit) => void): Command {
  const verb = new Command("ycsb").helpCommand(false).addHelpText("after", EXAMPLE);
  for (const phase of ["load", "run"] as const) {
    verb.addCommand(phaseCommand(phase, context, done));
  }
  return verb;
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

--preset has YCSB's core workloads without a file; -P takes YCSB's own files, which come with YCSB
(folder workloads of github.com/brianfrankcooper/YCSB). A folder belongs to one engine,
or to one cluster: --nodes makes one in this process, with a node on the engine each.
Several values, as -threads 1,16, are a run for each, and for each combination of them.
--store takes the address of a database, or one of ${LOCAL_STORES.join(", ")}:
the command then starts it, and ends it with its records. So ycsb run loads them itself.

Engines: ${engineNames().join(", ")}, or the path or package of your own.
-P, -p, -threads, -target, -s and -l are YCSB's. Properties of ours begin with "ringbench.".`;

function phaseCommand(phase: PhaseName, context: CliContext, done: (exit: Exit) => void): Command {
  const description =
    phase === "load" ? "insert the records of a workload" : "run the operations of a workload";
  const command = new Command(phase)
    .description(description)
    .option("--engine <name>", "the engine; or give --store, or --cluster")
    .option("--dir <dir>", "the folder of its data; it stays")
    .option("-P <file>", "a property file; repeatable, later ones win", collect, [])
    .option("-p <name=value>", "a property; repeatable, wins over files", collect, [])
    .option("--preset <name>", `one of our own: ${PRESETS[0]!.name} to ${PRESETS.at(-1)!.name}`)
    .option("--threads <n>", "logical clients (YCSB: -threads)")
    .option("--target <ops>", "operations a second over all clients (YCSB: -target)")
    .option("-s", "a status line on standard error every status.interval")
    .option("-l <label>", "goes in front of status lines")
    .option("--db <class>", "YCSB's binding: refused, use --store or --engine")
    .option("--load", "YCSB's flag for the load phase: only with ycsb load")
    .option("-t", "YCSB's flag for the transaction phase: only with ycsb run")
    .option("--watch", "print engine metrics every second on standard error")
    .option("--save <file>", "save the command as an experiment file")
    .option(...WITH_CODE)
    .option("--out <dir>", "write a report there")
    .option("--json", "the result as one JSON document on standard output instead of the text");
  addSettings(phase, command);
  return addClusterFlags(addClusterAddress(command, "an engine"))
    .addHelpText("after", EXAMPLE)
    .action(async (flags: YcsbFlags, command: Command) => {
      done(await measure(context, phase, flags, command));
      if (phase === "load" && flags.store !== undefined) {
        const { store } = flags;
        const left = isStarted(store)
          ? `${store} has ended, with its records: ycsb run --store ${store} loads its own`
          : `the records stay for ycsb run; ${clearAdvice(context, store)}`;
        context.warn(left);
      }
    });
}

async function measure(
  context: CliContext,
  phase: PhaseName,
  flags: YcsbFlags,
  command: Command,
): Promise<Exit> {
  const runs = askedRuns(phase, flags);
  const memoryBytes = runs[0]!.part.memory?.[0];
  const isStarting = flags.store !== undefined && isStarted(flags.store);
  const exit = isStarting
    ? await allowLimits([{ memoryBytes }])
    : await limitCommand(memoryBytes, flags.dir);
  if (exit !== undefined) return exit;
  const dataParent = isStarting ? checkDataFolder(context, "--dir", undefined) : "";
  const started = new StartedServers(context, dataParent, memoryBytes);
  try {
    return await measureOn(started, context, { phase, flags, command, runs });
  } finally {
    await started.close();
  }
}

interface Task {
  readonly phase: PhaseName;
  readonly flags: YcsbFlags;
  readonly command: Command;
  readonly runs: readonly AskedRun[];
}

async function measureOn(
  started: StartedServers,
  context: CliContext,
  { phase, flags, command, runs }: Task,
): Promise<Exit> {
  const watch = new Watch(context.clock);
  const opening = warningOnce(context);
  const filled = new Set<string | undefined>();
  const open = async ({ flags, ...asked }: AskedRun) => {
    const { store: named, ...others } = flags;
    const store = named && (await started.addressOf(named, asked.run.durability));
    // A database that was started for the runs has no records before the first of them.
    const isLeft = phase === "run" && (store === named || filled.has(store));
    filled.add(store);
    const on = { ...others, ...(store !== undefined && { store }) };
    return openRun(opening, phase, { ...asked, flags: on }, { watch, isLeft });
  };
  const first = await open(runs[0]!);
  try {
    if (!isRunning(flags)) {
      for (const { run, workload } of runs) {
        checkSupport(first.module, phase, workload, run.durability);
      }
    }
    // Warnings follow everything that may fail, since a failure must be a single line.
    for (const warning of first.resolved.warnings) context.warn(warning);
    warnOfCores(
      context,
      runs.map(({ run }) => run.cores ?? 1),
    );
    await saveCommand(context, command);
    const { dir = process.cwd(), json = false, watch: live = false, out } = flags;
    const others = runs.slice(1).map((asked) => () => open(asked));
    const plan = { phase, watch, first, others, dir, json, live, out };
    return await runYcsb(context, plan, command);
  } finally {
    await first.target.close();
  }
}

/** Each run opens the store, and would say the same of it. */
function warningOnce(context: CliContext): CliContext {
  const told = new Set<string>();
  const warn = (line: string) => {
    if (!told.has(line)) context.warn(line);
    told.add(line);
  };
  return { ...context, warn };
}

/** Opens the store of a run. */
async function openRun(
  context: CliContext,
  phase: PhaseName,
  { flags, part, resolved, workload, run: asked, factors }: AskedRun,
  { watch, isLeft }: { readonly watch: Watch; readonly isLeft: boolean },
): Promise<OpenedRun> {
  const store = await ycsbStore(isLeft, flags, part, workload, context);
  const { module, place } = store;
  if (asked.cores !== undefined && place === undefined && !canShare(module)) {
    throw cannotShare(flags.engine!);
  }
  // A running cluster or store has its own durability.
  const durability = place === undefined ? asked.durability : module.supports.durability[0]!;
  checkSupport(module, phase, workload, durability);
  const run = { ...asked, durability, engine: flags.engine ?? module.name };
  const target = keptTarget(store, {
    ...{ run, clock: context.clock, timer: context.timer, watch, tls: flags.tls },
    ...{ dir: path.resolve(flags.dir ?? "."), isLeft },
  });
  await target.open(durability);
  return { module, target, run, factors, workload, resolved };
}

/** Throws ENGINE_UNSUPPORTED. */
function checkSupport(
  { name, supports }: StoreModule,
  phase: PhaseName,
  workload: CoreWorkload,
  durability: Durability,
): void {
  const { name: by, kinds } = workload;
  const refuse = (reason: string): never => {
    throw new EngineError("ENGINE_UNSUPPORTED", `engine ${name}${reason}`);
  };
  if (phase === "run" && !supports.scan && kinds.includes(OperationKind.scan)) {
    const cure = "choose an engine that scans, or a workload that does not";
    refuse(` has no scan, and ${by} scans; ${cure}`);
  }
  const limit =
    sizeLimit(supports, demandsOf({ name: by }, workload))?.reason ??
    durabilityLimit(durability, supports);
  if (limit !== undefined) refuse(`: ${limit}`);
}

// The store of a phase: an engine, a cluster in this process, or a running cluster or database

/** Throws UsageError, EngineError, StoreError and ClusterError. */
async function ycsbStore(
  isLeft: boolean,
  flags: StoreFlags,
  part: PartSettings,
  workload: CoreWorkload,
  context: CliContext,
): Promise<KeptStore> {
  const { store } = flags;
  if (store !== undefined) return openStore(context, { ...storeIn(part), store }, isLeft, workload);
  if (flags.cluster !== undefined) return remoteStore(flags, context);
  return { module: await localStore(isLeft, flags, part.durability[0]!, context) };
}

/** An engine, or a cluster in this process. */
async function localStore(
  isLeft: boolean,
  flags: StoreFlags,
  durability: Durability,
  context: CliContext,
): Promise<StoreModule> {
  checkEngineFile(flags.engine!);
  const clusters = parseClusters(flags, durability);
  if (clusters.length > 1) throw new UsageError("a run has one level, or one R and W");
  const [cluster] = clusters;
  const engine = await loadMeasured(flags.engine!);
  checkClusterFolder({
    ...{ dir: flags.dir ?? ".", asked: flags.engine!, engine: engine.name, cluster },
    program: context.program,
    mustExist: isLeft,
  });
  if (cluster === undefined) return engine;
  const { clusterModule } = await import("../../../stores/in-process-cluster.ts");
  return clusterModule(engine, cluster, context.timer);
}

/** A running cluster. */
async function remoteStore(flags: StoreFlags, context: CliContext): Promise<KeptStore> {
  const { PeerEvents, remoteClusterModule } = await import("../../../stores/remote-cluster.ts");
  const { connectTo } = await import("../../flags/cluster-connection.ts");
  const peers = new PeerEvents();
  const connection = await connectTo(context, flags, peers.onPeer);
  const [keyspace] = connection.keyspaces;
  const cluster = parseRemoteCluster(flags, keyspace!, connection.nodes);
  const module = remoteClusterModule([connection], keyspace!, cluster, peers);
  return { module, place: { addresses: addressesOf(flags), cluster } };
}
