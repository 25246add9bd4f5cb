import type { Verbs } from "./program.ts";

/** All verbs in the order of `--help`. Loading all of them takes longer than running most. */
export const VERBS: Verbs = {
  choose: {
    about: "find the fastest engine for your workload",
    load: async () => (await import("./commands/choose/command.ts")).chooseVerb,
  },
  engines: {
    about: "compare storage engines on the same workload, at equal durability",
    load: async () => (await import("./commands/engines/command.ts")).enginesVerb,
  },
  settings: {
    about: "print the settings of engines, and the profiles that are worth a trial",
    load: async () => (await import("./commands/settings/command.ts")).settingsVerb,
  },
  run: {
    about: "run an experiment: engines, clusters, quorums, loads and faults from one file",
    load: async () => (await import("./commands/run/command.ts")).runVerb,
  },
  ycsb: {
    about: "YCSB's core workloads, with YCSB's own flags, property files and output",
    load: async () => (await import("./commands/ycsb/command.ts")).ycsbVerb,
  },
  report: {
    about: "rebuild the report of a result, or compare several results",
    load: async () => (await import("./commands/report/command.ts")).reportVerb,
  },
  charts: {
    about: "write the charts of a result as SVG, PDF and CSV",
    load: async () => (await import("./commands/charts.ts")).chartsVerb,
  },
  publish: {
    about: "add results to a site with fixed addresses, or check a contribution",
    load: async () => (await import("./commands/publish.ts")).publishVerb,
  },
  gate: {
    about: "detect performance regressions between two versions",
    load: async () => (await import("./commands/gate/command.ts")).gateVerb,
  },
  "check-history": {
    about: "check whether recorded histories are linearizable",
    load: async () => (await import("./commands/check-history/command.ts")).checkHistoryVerb,
  },
  hlog: {
    about: "print the figures of an HdrHistogram interval log, version 0, 1 or 2",
    load: async () => (await import("./commands/hlog.ts")).hlogVerb,
  },
  generate: {
    about: "draw from a distribution, and print how often each item came up",
    load: async () => (await import("./commands/generate.ts")).generateVerb,
  },
  quorum: {
    about: "compare latency, staleness and availability for every R and W",
    load: async () => (await import("./commands/quorum/command.ts")).quorumVerb,
  },
  new: {
    about: "write a starter project: an engine of your own, or a gate for a repository",
    load: async () => (await import("./commands/new/command.ts")).newVerb,
  },
  conform: {
    about: "run the conformance suite, and a short benchmark, on your own engine",
    load: async () => (await import("./commands/conform/command.ts")).conformVerb,
  },
  verify: {
    about: "check every byte of a data folder, without changing it",
    load: async () => (await import("./commands/verify.ts")).verifyVerb,
  },
  repair: {
    about: "copy all readable records of a damaged data folder to a new one",
    load: async () => (await import("./commands/repair/command.ts")).repairVerb,
  },
  doctor: {
    about: "check whether this machine is fit for benchmarks, and what to fix",
    load: async () => (await import("./commands/doctor/command.ts")).doctorVerb,
  },
  node: {
    about: "run one node of a cluster",
    load: async () => (await import("./commands/node.ts")).nodeVerb,
  },
  agent: {
    about: "send load to a running cluster, for `run --agents` on another machine",
    load: async () => (await import("./commands/agent.ts")).agentVerb,
  },
  cluster: {
    about: "start, monitor and change a cluster of node processes",
    load: async () => (await import("./commands/cluster/command.ts")).clusterVerb,
  },
  get: {
    about: "read a key from a cluster; siblings are printed one per line",
    load: async () => (await import("./commands/key-value.ts")).getVerb,
  },
  put: {
    about: "write a key of a cluster, replacing its current value",
    load: async () => (await import("./commands/key-value.ts")).putVerb,
  },
  delete: {
    about: "delete a key; no error if it does not exist",
    load: async () => (await import("./commands/key-value.ts")).deleteVerb,
  },
  scan: {
    about: "print keys and values in key order",
    load: async () => (await import("./commands/key-value.ts")).scanVerb,
  },
  certs: {
    about: "create certificates for nodes and clients, signed by your own authority",
    load: async () => (await import("./commands/certs.ts")).certsVerb,
  },
  stores: {
    about: "start other databases, inject faults, test your own adapter, remove records",
    load: async () => (await import("./commands/stores/command.ts")).storesVerb,
  },
  sim: {
    about: "simulate a cluster with faults in virtual time, and check its guarantees",
    load: async () => (await import("./commands/sim/command.ts")).simVerb,
  },
  start: {
    about: "run YCSB A to F on every installed engine, then every R and W of a cluster",
    load: async () => (await import("./commands/start/command.ts")).startVerb,
  },
};
