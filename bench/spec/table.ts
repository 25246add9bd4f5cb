// All settings of what is measured. Experiment files, the flags of the commands that measure, their
// help, the JSON Schema and the tables of docs/experiments.md come from here.
//
// Nearly every setting also accepts a list: its values are combined with those of all others.

import { z } from "zod";
import { LEVELS } from "../../cluster/replication/consistency.ts";
import { DURABILITIES } from "../../engines/engine.ts";
import { TRACE } from "../../workloads/patterns/trace.ts";
import { LOCAL_STORES } from "../stores/served/start-local.ts";
import { BYTE_UNITS, explainSigns, isAmbiguous } from "../system/quantity.ts";
import { detection, placement, staleness } from "./computed.ts";
import { timeline } from "./faults.ts";
import {
  choice,
  compressionRatio,
  count,
  duration,
  name,
  oneOrMore,
  orName,
  rate,
  settings,
  size,
} from "./kinds.ts";
import { describeSettings, type Setting, setting } from "./setting.ts";
import { STORE_TARGETS, TARGETS } from "./targets.ts";

const NODES_MAX = 64;
/** The most load generators of a run. */
const CORES_MAX = 256;

const address = z
  .string()
  .regex(
    /^([\w.-]+@)?(\[[0-9a-fA-F:]+\]|[^\s:@[\]]+):\d{1,5}$/,
    "an address is HOST:PORT, or CLUSTER@HOST:PORT",
  );

/** A number for each data centre, or one for all. */
const perCentre = (min: number) => {
  const each = count({ min, max: NODES_MAX });
  return z.union(
    [each, z.record(name, each)],
    "expected a number, or one by data centre: {eu: 3, us: 3}",
  );
};

const engineSetting = z
  .union([z.string(), z.number(), z.boolean()])
  .refine((value) => typeof value !== "string" || !isAmbiguous(value), {
    error: ({ input }) => explainSigns(input as string, BYTE_UNITS, false)!,
  });

/** What an entry can have in each group. */
const as = name.exactOptional().describe("Name of the entry in results, claims and charts.");

/** The engine validates its own settings. */
const engine = z
  .object({
    name: z.string().describe("As without settings."),
    as,
  })
  .catchall(oneOrMore(engineSetting))
  .transform(({ name, as, ...own }) => ({ name, own, ...(as !== undefined && { as }) }));

const cluster = settings({
  as,
  nodes: setting(oneOrMore(perCentre(1)).prefault(3), {
    flag: "--nodes <n>",
    text:
      "Nodes of the cluster. A number, or one per data centre: {eu: 3, us: 3}. They are named " +
      "n1, n2, ... in this order. Every data centre with replicas has clients.",
  }),
  wan: setting(oneOrMore(duration({ min: 0, max: 60_000 })).prefault("0ms"), {
    text: "One-way latency between data centres, in virtual time: 40ms.",
  }),
  latency: setting(oneOrMore(z.string()).exactOptional(), {
    text: "Latencies of messages: lan, lnkd-ssd, lnkd-disk, ymmr, wan (docs/pbs.md), or a file.",
    default: "lan",
    targets: ["sim"],
  }),
});

const keyspace = settings({
  as,
  n: setting(oneOrMore(perCentre(0)).exactOptional(), {
    flag: "--n <n>",
    text: "Replicas of a key in each data centre. One number, or {eu: 2, us: 1}.",
    default: "3, or as many as there are nodes",
  }),
  conflicts: setting(
    oneOrMore(choice("conflict policy", ["dvv", "vector-clock", "lww", "linearizable"])).prefault(
      "dvv",
    ),
    {
      flag: "--conflicts <policy>",
      text:
        "Concurrent writes: dvv and vector-clock keep both, lww loses one, and linearizable has " +
        "none.",
    },
  ),
  quorum: setting(oneOrMore(choice("quorum", ["strict", "sloppy"])).prefault("strict"), {
    text: "With sloppy, other nodes stand in for those that are down; with strict, none do.",
  }),
});

const level = choice("level", LEVELS);
const asked = z.union([level, count({ min: 1 })], "expected a number, or a level as QUORUM");

const consistency = settings({
  as,
  level: setting(oneOrMore(level).exactOptional(), {
    flag: "--level <level>",
    text: "Level of reads and writes, instead of r and w (docs/quorums.md).",
    default: "QUORUM",
  }),
  r: setting(oneOrMore(asked).exactOptional(), {
    flag: "--r <n>",
    text: "Replicas that must answer a read. A number, or a level; r and w go together.",
  }),
  w: setting(oneOrMore(asked).exactOptional(), {
    flag: "--w <n>",
    text: "Replicas that must answer a write.",
  }),
  pr: setting(oneOrMore(count({ min: 0 })).prefault(0), {
    text: "How many of the replicas that answer a read must be primaries instead of stand-ins.",
  }),
  pw: setting(oneOrMore(count({ min: 0 })).prefault(0), {
    text: "How many of the replicas that answer a write must be primaries instead of stand-ins.",
  }),
  fanOut: setting(oneOrMore(choice("fan-out", ["all", "r"])).prefault("all"), {
    flag: "--fan-out <who>",
    text: "Replicas that a read is sent to: all, or only r of them.",
  }),
  repair: setting(
    oneOrMore(choice("read repair", ["background", "blocking", "off"])).prefault("background"),
    {
      flag: "--repair <when>",
      text: "Read repair of replicas that are behind: background, blocking, off.",
    },
  ),
})
  .refine(({ level, r, w }) => level === undefined || (r === undefined && w === undefined), {
    message: "level is for reads and writes: leave r and w out, or give them levels",
    path: ["level"],
  })
  .refine(({ r, w }) => (r === undefined) === (w === undefined), {
    message: "r and w go together: give both",
  });

const properties = z.record(z.string(), oneOrMore(z.union([z.string(), z.number(), z.boolean()])));

const workload = settings({
  as,
  name: setting(oneOrMore(z.string()), {
    text: "Operations and their keys: workloada to workloadf, or another of docs/workloads.md.",
  }),
  records: setting(oneOrMore(count({ min: 1 })).prefault(10_000), {
    flag: "--records <n>",
    text: "Records loaded before, untimed.",
  }),
  operations: setting(oneOrMore(count({ min: 1 })).exactOptional(), {
    flag: "--operations <n>",
    text: "Measured operations. With `time` too, the run ends at the first limit.",
    default: "100,000; with `time` alone there is no limit",
  }),
  warmup: setting(oneOrMore(count({ min: 0 })).exactOptional(), {
    flag: "--warmup <n>",
    text: "Operations before the measured ones.",
    default: "5 % of them, at most 20,000",
  }),
  cold: setting(oneOrMore(z.boolean("expected true or false")).exactOptional(), {
    flag: "--cold",
    text:
      "Measures without warm-up, and with no page of the store's files in memory. The store is " +
      "reopened for that. Needs Linux.",
    targets: ["engine", "process"],
  }),
  time: setting(oneOrMore(duration({ min: 1, max: 7 * 86_400_000 })).exactOptional(), {
    flag: "--time <time>",
    text: "The longest time that the measured part may take, as 30s.",
    older: ["--max-time"],
    olderUnit: "s",
  }),
  value: setting(oneOrMore(size({ min: 0, max: 2 ** 30 })).prefault(1000), {
    flag: "--value <bytes>",
    text: "Bytes of a value, as 1KiB.",
    older: ["--value-size"],
  }),
  compressionRatio: setting(oneOrMore(compressionRatio()).exactOptional(), {
    flag: "--compression-ratio <ratio>",
    text: "Compressed size / original size of values, from 0 to 1 (incompressible).",
    default: "0.5; YCSB's workloads have YCSB's random bytes",
  }),
  trace: setting(oneOrMore(z.string()).exactOptional(), {
    flag: "--trace <file>",
    text:
      "Operations that workload trace replays, as CSV: operation,key,size (docs/workloads.md). " +
      "All of them, unless operations or time say otherwise.",
    targets: ["engine", "process", "processes", "store"],
  }),
  properties: setting(properties.prefault({}), {
    flag: "--property <name=value>",
    text: "Properties of the workload, by YCSB's names. Give all proportions, with the sum 1.",
  }),
})
  .refine(({ cold, warmup }) => warmup === undefined || !cold?.every(Boolean), {
    message: "a cold store is measured without warm-up: leave warmup out, or cold",
    path: ["warmup"],
  })
  .refine(({ name, trace }) => trace === undefined || name.includes(TRACE.name), {
    message: "it is for workload trace, which is not in this run: name that, or leave this out",
    path: ["trace"],
  });

const changing = settings({
  from: rate().describe("Operations a second at the beginning."),
  to: rate().describe("Operations a second at the end, and from then on."),
  over: duration({ min: 1 }).describe("Length of the change, from the first operation on."),
  steps: count({ min: 2, max: 1000 })
    .exactOptional()
    .describe("Makes the ramp a staircase of so many equal steps, the first at `from`."),
});

const limit = () => duration({ min: 0.001 }).exactOptional();
const highest = settings({
  p50: limit(),
  p95: limit(),
  p99: limit().describe("The 99th percentile of the response time stays under it: 10ms."),
  p999: limit(),
  from: rate().default(1000).describe("The rate that is tried first. Default: 1000."),
  tries: count({ min: 1, max: 50 })
    .default(12)
    .describe("The most runs of the search. Default: 12."),
}).refine(({ p50, p95, p99, p999 }) => [p50, p95, p99, p999].some((each) => each !== undefined), {
  message: "name a limit, as p99: 10ms",
});

const load = settings({
  as,
  clients: setting(oneOrMore(count({ min: 1, max: 1_000_000 })).prefault(16), {
    flag: "--clients <n>",
    text:
      "Logical clients. Without a rate, each waits for its answer; with a rate, it is the " +
      "maximum number of requests in flight.",
    older: ["--concurrency", "--threads"],
  }),
  cores: setting(oneOrMore(count({ min: 1, max: CORES_MAX })).exactOptional(), {
    flag: "--cores <n>",
    text:
      "Load generators that share the clients. They are threads for an engine, and processes " +
      "for other targets; sim and process have one.",
    default: "one",
  }),
  thinkTime: setting(
    oneOrMore(
      duration({ min: 0, max: 3_600_000 }).refine(
        Number.isInteger,
        "whole milliseconds, as 5ms: timers are no finer",
      ),
    ).exactOptional(),
    {
      flag: "--think-time <time>",
      text:
        "Pause of each client between an answer and its next operation, as 5ms. Timers may add a " +
        "millisecond. Not with a rate.",
      default: "none",
    },
  ),
  rate: setting(
    oneOrMore(z.union([rate(), changing], "expected a rate, or {from, to, over}")).exactOptional(),
    {
      flag: "--rate <ops>",
      text:
        "Operations per second, independent of how fast the store answers. {from, to, over} is a " +
        "ramp, with steps in steps.",
      default: "none",
    },
  ),
  arrivals: setting(
    oneOrMore(choice("law of arrivals", ["constant", "poisson"])).prefault("constant"),
    { flag: "--arrivals <law>", text: "Arrivals of operations at a rate: constant, or poisson." },
  ),
  waitForCompactions: setting(oneOrMore(z.boolean("expected true or false")).exactOptional(), {
    flag: "--wait-for-compactions",
    text: "Writes wait until no compaction is due, to measure amplification in a steady state.",
    targets: ["engine"],
  }),
  highest: setting(highest.exactOptional(), {
    text:
      "Finds the highest rate within a latency limit: {p99: 10ms}, or p50, p95, p999. `from` " +
      "(1000) is tried first; `tries` (12) limits the runs.",
  }),
})
  .refine(({ rate, highest }) => rate === undefined || highest === undefined, {
    message: "the highest rate is looked for: leave `rate` out, or `highest`",
    path: ["rate"],
  })
  .refine(({ rate, highest, thinkTime }) => !thinkTime || !(rate ?? highest), {
    message: "at a rate, arrivals decide when the next operation is sent: leave one of them out",
    path: ["thinkTime"],
  })
  .refine(({ cores, waitForCompactions }) => !cores || !waitForCompactions?.includes(true), {
    message: "several load generators do not wait for each other: leave cores out",
    path: ["waitForCompactions"],
  });

const store = settings({
  as,
  address: setting(z.string().exactOptional(), {
    flag: "--store <address>",
    text:
      "Address of a running database, as redis://HOST:PORT (docs/stores.md). Passwords are not " +
      "stored.",
  }),
  start: setting(choice("store", LOCAL_STORES).exactOptional(), {
    text: "Database to start on this machine for each run: redis, etcd, postgres, cassandra.",
  }),
  nodes: setting(oneOrMore(count({ min: 1, max: 10 })).exactOptional(), {
    text: "With start, servers that take writes. 3 or more of redis are a cluster.",
    default: "1",
  }),
  replicas: setting(oneOrMore(count({ min: 0, max: 6 })).prefault(0), {
    text: "With start, replicas of each of these servers.",
  }),
  reads: setting(oneOrMore(z.string()).exactOptional(), {
    flag: "--read-level <level>",
    older: ["--reads"],
    text: "Consistency level of reads, by the database's own name.",
    default: "the first one that it has",
  }),
  writes: setting(oneOrMore(z.string()).exactOptional(), {
    flag: "--write-level <level>",
    older: ["--writes"],
    text: "Consistency level of writes, by the database's own name.",
    default: "the first one that it has",
  }),
}).refine(({ address, start }) => (address === undefined) !== (start === undefined), {
  message: "give the address of a store that runs, or start",
});

const OF_CLUSTERS = ["sim", "process", "processes", "remote"] as const;

const part = {
  repeat: setting(count({ min: 1, max: 10_000 }).prefault(1), {
    flag: "--repeat <n>",
    text: "Runs of each setting. A ranking needs 3.",
  }),
  target: setting(oneOrMore(choice("target", TARGETS)).exactOptional(), {
    text:
      "Where it runs. engine: an engine alone. sim: a cluster in virtual time. process: a " +
      "cluster in one process. processes: one process per node. remote: a running cluster. " +
      "store: another database. computed: no store, but a figure of an algorithm.",
    default: "what the other settings are for: engine, process, store or computed",
  }),
  addresses: setting(z.array(address).min(1).exactOptional(), {
    text: "Nodes of a running cluster, as HOST:PORT.",
    targets: ["remote"],
  }),
  store: setting(
    oneOrMore(orName(store, "address", "expected an address, or {start: redis}")).exactOptional(),
    {
      text: "Other databases, instead of an engine or cluster of ringbench.",
      targets: ["store"],
    },
  ),
  engine: setting(
    oneOrMore(orName(engine, "name", "expected an engine, or {name: lsm, tiered: true}")).prefault(
      "lsm",
    ),
    {
      text:
        "hashlog, lsm, memory, leveldb, rocksdb, lmdb, sqlite, or your own. With its own settings" +
        " (docs/settings.md), which apply to every node: {name: lsm, memtableBytes: [4MiB, " +
        "8MiB]}.",
      targets: ["engine", ...OF_CLUSTERS],
    },
  ),
  durability: setting(oneOrMore(choice("durability", DURABILITIES)).prefault("os"), {
    flag: "--durability <level>",
    text: "What an acknowledged write survives, on each replica: memory, os, group, sync.",
    targets: STORE_TARGETS,
  }),
  cache: setting(oneOrMore(size({ min: 0 })).prefault("32MiB"), {
    flag: "--cache <bytes>",
    text: "Memory for caches and write buffers, shared by all nodes.",
    older: ["--cache-bytes"],
    targets: STORE_TARGETS,
  }),
  memory: setting(oneOrMore(size({ min: 1 })).exactOptional(), {
    flag: "--memory <bytes>",
    text:
      "Limit for the memory of an engine, with the page cache of its files. In a cluster of " +
      "processes and for a database that is started, each node has it. Needs Linux.",
    default: "none",
    targets: ["engine", "processes", "store"],
  }),
  cluster: setting(oneOrMore(cluster).prefault({}), {
    text: "Nodes of the cluster, and latencies between them.",
    targets: OF_CLUSTERS,
  }),
  keyspace: setting(oneOrMore(keyspace).prefault({}), {
    text: "Replicas of each key, and the policy for concurrent writes.",
    targets: OF_CLUSTERS,
  }),
  consistency: setting(
    oneOrMore(orName(consistency, "level", "expected a level, or {r: 2, w: 2}")).prefault({}),
    { text: "How many replicas must answer a read and a write.", targets: OF_CLUSTERS },
  ),
  workload: setting(oneOrMore(orName(workload, "name", "expected a workload, or its settings")), {
    text: "The operations, and the records that they work on.",
    targets: STORE_TARGETS,
  }),
  load: setting(oneOrMore(load).prefault({}), {
    text: "Clients, and the rate of their operations.",
    targets: STORE_TARGETS,
  }),
  faults: setting(
    z
      .union(
        [timeline, z.record(name, timeline)],
        "expected a list of faults, or several lists by name",
      )
      .prefault([]),
    {
      text: "Faults to inject. Several lists have names: {calm: [], killed: [...]}.",
      default: "none",
      targets: [...OF_CLUSTERS, "store"],
    },
  ),
  placement: setting(
    oneOrMore(
      orName(placement, "strategy", "expected a strategy, or {strategy: random-tokens, nodes: 30}"),
    ).exactOptional(),
    { text: "How evenly keys are placed on nodes.", targets: ["computed"] },
  ),
  detection: setting(
    oneOrMore(
      orName(detection, "protocol", "expected a protocol, or {protocol: swim, members: 16}"),
    ).exactOptional(),
    { text: "How soon a failure is noticed, and how often by mistake.", targets: ["computed"] },
  ),
  staleness: setting(
    oneOrMore(
      orName(staleness, "latency", "expected a model, or {latency: lnkd-disk, r: 1}"),
    ).exactOptional(),
    { text: "How many reads are stale by the model of PBS (docs/pbs.md).", targets: ["computed"] },
  ),
};

/** The settings that determine the runs. */
export const partSchema = settings(part);
export type PartSettings = z.output<typeof partSchema>;

/** The same where each part of a file can have its own workload. */
export const sharedPart = { ...part, workload: part.workload.exactOptional() };

const GROUPS = {
  store,
  cluster,
  keyspace,
  consistency,
  workload,
  load,
  placement,
  detection,
  staleness,
};

/** The whole table. Groups stand before the settings in them. */
export const SETTINGS: readonly Setting[] = describeSettings(part, GROUPS);

/** A setting of a whole file, which has no other for its parts. */
export const seed = setting(count({ min: 0, max: 2 ** 52 }).prefault(1), {
  flag: "--seed <n>",
  text: "Determines the order of the runs, and all random choices in them.",
});

/** What a command can ask for: a part, and its seed. */
export const askedSchema = settings({ ...part, seed });
export type AskedSettings = z.output<typeof askedSchema>;
export const ASKED: readonly Setting[] = [...SETTINGS, ...describeSettings({ seed }, {})];
