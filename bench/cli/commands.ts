import { findHook } from "../addon-hooks.ts";
import { ADDONS } from "../addons.ts";
import { COMMAND_GROUPS } from "./command-groups.ts";
import type { CommandTable } from "./program.ts";

const CORE_COMMANDS: CommandTable = {
  start: {
    group: COMMAND_GROUPS.compare,
    summary: "for a first look: compare our engines and consistency levels",
    about: "show what each of our engines trades away, and what each consistency level costs",
    load: async () => (await import("./commands/start/command.ts")).createStartCommand,
  },
  choose: {
    group: COMMAND_GROUPS.compare,
    summary: "for a decision: find the fastest engine for your workload",
    about: "find the fastest engine for your workload",
    load: async () => (await import("./commands/choose/command.ts")).createChooseCommand,
  },
  engines: {
    group: COMMAND_GROUPS.compare,
    summary: "for tables of numbers: run benchmarks on engines or clusters",
    about: "compare storage engines on the same workload, at equal durability",
    load: async () => (await import("./commands/engines/command.ts")).createEnginesCommand,
  },
  run: {
    group: COMMAND_GROUPS.compare,
    summary: "for sweeps and faults: run an experiment file",
    about: "run an experiment file: engines, clusters, quorums, loads and faults",
    load: async () => (await import("./commands/run/command.ts")).createRunCommand,
  },
  settings: {
    group: COMMAND_GROUPS.compare,
    summary: "list engine settings, and tuning profiles worth trying",
    about: "list engine settings, and tuning profiles that are worth trying",
    load: async () => (await import("./commands/settings/command.ts")).createSettingsCommand,
  },
  drivers: {
    group: COMMAND_GROUPS.compare,
    summary: "build and list the drivers of engines in C, Go and Rust",
    about:
      "build and list the drivers of RocksDB, LMDB, SQLite, Pebble, Badger, bbolt, fjall, redb",
    load: async () => (await import("./commands/drivers/command.ts")).createDriversCommand,
  },
  doctor: {
    group: COMMAND_GROUPS.compare,
    summary: "check whether this machine is suitable for benchmarks",
    about: "check whether this machine is suitable for benchmarks, and suggest fixes",
    load: async () => (await import("./commands/doctor/command.ts")).createDoctorCommand,
  },
  quorum: {
    group: COMMAND_GROUPS.consistency,
    about: "compare latency, staleness and availability for every R and W",
    load: async () => (await import("./commands/quorum/command.ts")).createQuorumCommand,
  },
  report: {
    group: COMMAND_GROUPS.share,
    about: "rebuild the report of a result, or compare several results",
    load: async () => {
      const { createReportCommand } = await import("./commands/report/command.ts");
      const reader = await findHook("reportReader");
      return (context, done) => createReportCommand(context, done, reader);
    },
  },
  new: {
    group: COMMAND_GROUPS.develop,
    summary: "generate a starter project: an engine, or a gate for CI",
    about: "generate a starter project: a custom engine, or a regression gate for CI",
    load: async () => {
      const { createNewCommand } = await import("./commands/new/command.ts");
      const planner = await findHook("gatePlanner");
      return (context) => createNewCommand(context, planner);
    },
  },
  conform: {
    group: COMMAND_GROUPS.develop,
    summary: "run the conformance suite and a short benchmark on an engine",
    about: "run the conformance suite and a short benchmark on a custom engine",
    load: async () => (await import("./commands/conform/command.ts")).createConformCommand,
  },
  gate: {
    group: COMMAND_GROUPS.develop,
    about: "detect performance regressions between two versions",
    load: async () => {
      const { createGateCommand } = await import("./commands/gate/command.ts");
      const source = await findHook("runSource");
      return (context, done) => createGateCommand({ ...context, source }, done);
    },
  },
  cluster: {
    group: COMMAND_GROUPS.cluster,
    about: "start, monitor and reconfigure a cluster of node processes",
    load: async () => (await import("./commands/cluster/command.ts")).createClusterCommand,
  },
  node: {
    group: COMMAND_GROUPS.cluster,
    about: "run one node of a cluster",
    load: async () => (await import("./commands/node.ts")).createNodeCommand,
  },
  get: {
    group: COMMAND_GROUPS.cluster,
    about: "read a key from a cluster; siblings are printed one per line",
    load: async () => (await import("./commands/key-value.ts")).createGetCommand,
  },
  put: {
    group: COMMAND_GROUPS.cluster,
    about: "write a key to a cluster, replacing its current value",
    load: async () => (await import("./commands/key-value.ts")).createPutCommand,
  },
  delete: {
    group: COMMAND_GROUPS.cluster,
    about: "delete a key; no error if it does not exist",
    load: async () => (await import("./commands/key-value.ts")).createDeleteCommand,
  },
  scan: {
    group: COMMAND_GROUPS.cluster,
    about: "print keys and values in key order",
    load: async () => (await import("./commands/key-value.ts")).createScanCommand,
  },
  agent: {
    group: COMMAND_GROUPS.cluster,
    summary: "generate load for `run --agents` on another machine",
    about: "generate load on a running cluster, for `run --agents` on another machine",
    load: async () => (await import("./commands/agent.ts")).createAgentCommand,
  },
};

const ENTRIES = [CORE_COMMANDS, ...ADDONS.map(({ commands = {} }) => commands)].flatMap(
  Object.entries<CommandTable[string]>,
);

/**
 * All commands, in the order of `--help --all`. They are loaded on demand, because loading all of
 * them takes longer than running most of them.
 */
export const COMMANDS: CommandTable = Object.fromEntries(
  Object.values(COMMAND_GROUPS).flatMap((heading) => {
    return ENTRIES.filter(([, { group }]) => group === heading);
  }),
);
