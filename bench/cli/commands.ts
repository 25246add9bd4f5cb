import type { CommandTable } from "./program.ts";

/**
 * All commands, in `--help` order. They are loaded on demand, because loading all of them takes
 * longer than running most of them.
 */
export const COMMANDS: CommandTable = {
  choose: {
    about: "find the fastest engine for your workload",
    load: async () => (await import("./commands/choose/command.ts")).createChooseCommand,
  },
  engines: {
    about: "compare storage engines on the same workload, at equal durability",
    load: async () => (await import("./commands/engines/command.ts")).createEnginesCommand,
  },
  settings: {
    about: "list engine settings, and tuning profiles that are worth trying",
    load: async () => (await import("./commands/settings/command.ts")).createSettingsCommand,
  },
  run: {
    about: "run an experiment file: engines, clusters, quorums, loads and faults",
    load: async () => (await import("./commands/run/command.ts")).createRunCommand,
  },
  ycsb: {
    about: "run YCSB's core workloads, with YCSB's flags, property files and output",
    load: async () => (await import("./commands/ycsb/command.ts")).createYcsbCommand,
  },
  report: {
    about: "rebuild the report of a result, or compare several results",
    load: async () => (await import("./commands/report/command.ts")).createReportCommand,
  },
  charts: {
    about: "write the charts of a result as SVG, PDF and CSV",
    load: async () => (await import("./commands/charts.ts")).createChartsCommand,
  },
  publish: {
    about: "add results to a static site with stable URLs, or check a contribution",
    load: async () => (await import("./commands/publish.ts")).createPublishCommand,
  },
  gate: {
    about: "detect performance regressions between two versions",
    load: async () => (await import("./commands/gate/command.ts")).createGateCommand,
  },
  "check-history": {
    about: "check whether recorded histories are linearizable",
    load: async () =>
      (await import("./commands/check-history/command.ts")).createCheckHistoryCommand,
  },
  hlog: {
    about: "print the statistics of an HdrHistogram interval log (version 0, 1 or 2)",
    load: async () => (await import("./commands/hlog.ts")).createHlogCommand,
  },
  generate: {
    about: "sample a distribution, and print how often each item was drawn",
    load: async () => (await import("./commands/generate.ts")).createGenerateCommand,
  },
  quorum: {
    about: "compare latency, staleness and availability for every R and W",
    load: async () => (await import("./commands/quorum/command.ts")).createQuorumCommand,
  },
  new: {
    about: "generate a starter project: a custom engine, or a regression gate for CI",
    load: async () => (await import("./commands/new/command.ts")).createNewCommand,
  },
  conform: {
    about: "run the conformance suite and a short benchmark on a custom engine",
    load: async () => (await import("./commands/conform/command.ts")).createConformCommand,
  },
  verify: {
    about: "check every byte of a data folder, without modifying it",
    load: async () => (await import("./commands/verify.ts")).createVerifyCommand,
  },
  repair: {
    about: "copy all readable records of a damaged data folder to a new one",
    load: async () => (await import("./commands/repair/command.ts")).createRepairCommand,
  },
  doctor: {
    about: "check whether this machine is suitable for benchmarks, and suggest fixes",
    load: async () => (await import("./commands/doctor/command.ts")).createDoctorCommand,
  },
  node: {
    about: "run one node of a cluster",
    load: async () => (await import("./commands/node.ts")).createNodeCommand,
  },
  agent: {
    about: "generate load on a running cluster, for `run --agents` on another machine",
    load: async () => (await import("./commands/agent.ts")).createAgentCommand,
  },
  cluster: {
    about: "start, monitor and reconfigure a cluster of node processes",
    load: async () => (await import("./commands/cluster/command.ts")).createClusterCommand,
  },
  get: {
    about: "read a key from a cluster; siblings are printed one per line",
    load: async () => (await import("./commands/key-value.ts")).createGetCommand,
  },
  put: {
    about: "write a key to a cluster, replacing its current value",
    load: async () => (await import("./commands/key-value.ts")).createPutCommand,
  },
  delete: {
    about: "delete a key; no error if it does not exist",
    load: async () => (await import("./commands/key-value.ts")).createDeleteCommand,
  },
  scan: {
    about: "print keys and values in key order",
    load: async () => (await import("./commands/key-value.ts")).createScanCommand,
  },
  certs: {
    about: "create node and client certificates, signed by your own CA",
    load: async () => (await import("./commands/certs.ts")).createCertsCommand,
  },
  stores: {
    about: "start external databases, inject faults, test an adapter, remove records",
    load: async () => (await import("./commands/stores/command.ts")).createStoresCommand,
  },
  sim: {
    about: "simulate a cluster with faults in virtual time, and check its guarantees",
    load: async () => (await import("./commands/sim/command.ts")).createSimCommand,
  },
  start: {
    about: "run YCSB A to F on every installed engine, then a cluster at every R and W",
    load: async () => (await import("./commands/start/command.ts")).createStartCommand,
  },
};
