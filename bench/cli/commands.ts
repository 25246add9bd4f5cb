import type { CommandTable } from "./program.ts";

/** The headings of `--help --all`: the jobs that users come with. */
const COMPARE = "Compare engines and databases";
const CONSISTENCY = "Tune quorums and check consistency";
const SHARE = "Share results";
const DEVELOP = "Test your own engine, and gate CI";
const CLUSTER = "Run a cluster";
const INSPECT = "Inspect data";

/**
 * All commands, in the order of `--help --all`. They are loaded on demand, because loading all of
 * them takes longer than running most of them.
 */
export const COMMANDS: CommandTable = {
  start: {
    group: COMPARE,
    summary: "for a first look: compare consistency levels, then every engine",
    about: "compare consistency levels, then run YCSB A to F on every installed engine",
    load: async () => (await import("./commands/start/command.ts")).createStartCommand,
  },
  choose: {
    group: COMPARE,
    summary: "for a decision: find the fastest engine for your workload",
    about: "find the fastest engine for your workload",
    load: async () => (await import("./commands/choose/command.ts")).createChooseCommand,
  },
  engines: {
    group: COMPARE,
    summary: "for tables of numbers: run benchmarks on engines or clusters",
    about: "compare storage engines on the same workload, at equal durability",
    load: async () => (await import("./commands/engines/command.ts")).createEnginesCommand,
  },
  ycsb: {
    group: COMPARE,
    summary: "for existing YCSB scripts: use its flags, files and output",
    about: "run YCSB's core workloads, with YCSB's flags, property files and output",
    load: async () => (await import("../addons/ycsb/command.ts")).createYcsbCommand,
  },
  run: {
    group: COMPARE,
    summary: "for sweeps and faults: run an experiment file",
    about: "run an experiment file: engines, clusters, quorums, loads and faults",
    load: async () => (await import("./commands/run/command.ts")).createRunCommand,
  },
  trace: {
    group: COMPARE,
    summary: "describe recorded traffic, size a cache, and save a model",
    about: "describe recorded traffic, find the cache size it needs, and save a model",
    load: async () => (await import("../addons/trace/command.ts")).createTraceCommand,
  },
  settings: {
    group: COMPARE,
    summary: "list engine settings, and tuning profiles worth trying",
    about: "list engine settings, and tuning profiles that are worth trying",
    load: async () => (await import("./commands/settings/command.ts")).createSettingsCommand,
  },
  drivers: {
    group: COMPARE,
    summary: "build and list the drivers of engines in C, Go and Rust",
    about:
      "build and list the drivers of RocksDB, LMDB, SQLite, Pebble, Badger, bbolt, fjall, redb",
    load: async () => (await import("./commands/drivers/command.ts")).createDriversCommand,
  },
  stores: {
    group: COMPARE,
    summary: "start, disrupt and clear external databases; test an adapter",
    about: "start external databases, inject faults, test an adapter, remove records",
    load: async () => (await import("../addons/databases/commands/command.ts")).createStoresCommand,
  },
  doctor: {
    group: COMPARE,
    summary: "check whether this machine is suitable for benchmarks",
    about: "check whether this machine is suitable for benchmarks, and suggest fixes",
    load: async () => (await import("./commands/doctor/command.ts")).createDoctorCommand,
  },
  quorum: {
    group: CONSISTENCY,
    about: "compare latency, staleness and availability for every R and W",
    load: async () => (await import("./commands/quorum/command.ts")).createQuorumCommand,
  },
  sim: {
    group: CONSISTENCY,
    summary: "simulate a cluster with faults, and check its guarantees",
    about: "simulate a cluster with faults in virtual time, and check its guarantees",
    load: async () => (await import("./commands/sim/command.ts")).createSimCommand,
  },
  "check-history": {
    group: CONSISTENCY,
    about: "check whether recorded histories are linearizable",
    load: async () =>
      (await import("../addons/check-history/command.ts")).createCheckHistoryCommand,
  },
  report: {
    group: SHARE,
    about: "rebuild the report of a result, or compare several results",
    load: async () => (await import("./commands/report/command.ts")).createReportCommand,
  },
  charts: {
    group: SHARE,
    about: "write the charts of a result as SVG, PDF and CSV",
    load: async () => (await import("../addons/charts/command.ts")).createChartsCommand,
  },
  publish: {
    group: SHARE,
    summary: "add results to a static site, or check a contribution",
    about: "add results to a static site with stable URLs, or check a contribution",
    load: async () => (await import("../addons/publish/command.ts")).createPublishCommand,
  },
  new: {
    group: DEVELOP,
    summary: "generate a starter project: an engine, or a gate for CI",
    about: "generate a starter project: a custom engine, or a regression gate for CI",
    load: async () => (await import("./commands/new/command.ts")).createNewCommand,
  },
  conform: {
    group: DEVELOP,
    summary: "run the conformance suite and a short benchmark on an engine",
    about: "run the conformance suite and a short benchmark on a custom engine",
    load: async () => (await import("./commands/conform/command.ts")).createConformCommand,
  },
  gate: {
    group: DEVELOP,
    about: "detect performance regressions between two versions",
    load: async () => (await import("./commands/gate/command.ts")).createGateCommand,
  },
  cluster: {
    group: CLUSTER,
    about: "start, monitor and reconfigure a cluster of node processes",
    load: async () => (await import("./commands/cluster/command.ts")).createClusterCommand,
  },
  node: {
    group: CLUSTER,
    about: "run one node of a cluster",
    load: async () => (await import("./commands/node.ts")).createNodeCommand,
  },
  get: {
    group: CLUSTER,
    about: "read a key from a cluster; siblings are printed one per line",
    load: async () => (await import("./commands/key-value.ts")).createGetCommand,
  },
  put: {
    group: CLUSTER,
    about: "write a key to a cluster, replacing its current value",
    load: async () => (await import("./commands/key-value.ts")).createPutCommand,
  },
  delete: {
    group: CLUSTER,
    about: "delete a key; no error if it does not exist",
    load: async () => (await import("./commands/key-value.ts")).createDeleteCommand,
  },
  scan: {
    group: CLUSTER,
    about: "print keys and values in key order",
    load: async () => (await import("./commands/key-value.ts")).createScanCommand,
  },
  certs: {
    group: CLUSTER,
    about: "create node and client certificates, signed by your own CA",
    load: async () => (await import("./commands/certs.ts")).createCertsCommand,
  },
  agent: {
    group: CLUSTER,
    summary: "generate load for `run --agents` on another machine",
    about: "generate load on a running cluster, for `run --agents` on another machine",
    load: async () => (await import("./commands/agent.ts")).createAgentCommand,
  },
  verify: {
    group: INSPECT,
    about: "check every byte of a data folder, without modifying it",
    load: async () => (await import("./commands/verify.ts")).createVerifyCommand,
  },
  repair: {
    group: INSPECT,
    about: "copy all readable records of a damaged data folder to a new one",
    load: async () => (await import("./commands/repair/command.ts")).createRepairCommand,
  },
  hlog: {
    group: INSPECT,
    summary: "print the statistics of an HdrHistogram interval log",
    about: "print the statistics of an HdrHistogram interval log (version 0, 1 or 2)",
    load: async () => (await import("../addons/hlog/command.ts")).createHlogCommand,
  },
  generate: {
    group: INSPECT,
    about: "sample a distribution, and print how often each item was drawn",
    load: async () => (await import("../addons/generate/command.ts")).createGenerateCommand,
  },
};
