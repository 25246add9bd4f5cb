// The table of all benchmark settings. It is the single source for experiment files, the flags and
// help of the measuring commands, the JSON Schema and the tables in docs/reference/experiments.md.
//
// Nearly every setting also accepts a list, whose values are combined with those of all other
// settings.

import { z } from "zod";
import { CONFLICT_MODES } from "../../cluster/keyspace.ts";
import { CLUSTER_DEFAULTS } from "../../cluster/node-defaults.ts";
import { LEVELS } from "../../cluster/replication/consistency.ts";
import { DURABILITIES } from "../../engines/engine.ts";
import { BYTE_UNITS, explainSeparators, isAmbiguous } from "../../engines/quantity.ts";
import { hasValueSizes } from "../../workloads/catalogue.ts";
import { TRACE } from "../../workloads/patterns/trace.ts";
import { getTarget, listTargets } from "../targets.ts";
import { ACCESS_SETTINGS } from "./access.ts";
import { detection, placement, staleness } from "./computed.ts";
import { ENGINE_DURABILITY } from "./default-durability.ts";
import { rival, store } from "./external-stores.ts";
import { timeline } from "./faults.ts";
import {
  as,
  choice,
  compressionRatio,
  count,
  duration,
  name,
  oneOrMore,
  onOrOff,
  rate,
  settings,
  size,
  slowness,
  speed,
  withShorthand,
} from "./kinds.ts";
import { describeSettings, type Setting, setting } from "./setting.ts";
import { clientCentres, distances } from "./topology.ts";
import { isSizeRange, SIZE_RANGE_PROBLEM, valueSize } from "./value-size.ts";

const NODES_MAX = 64;
/** The maximum number of load generators in a run. */
const CORES_MAX = 256;

const address = z
  .string()
  .regex(
    /^([\w.-]+@)?(\[[0-9a-fA-F:]+\]|[^\s:@[\]]+):\d{1,5}$/,
    "an address must be HOST:PORT or CLUSTER@HOST:PORT",
  );

/** Accepts one number per data centre, or a single number that applies to all of them. */
const perDataCentre = (min: number) => {
  const nodeCount = count({ min, max: NODES_MAX });
  return z.union(
    [nodeCount, z.record(name, nodeCount)],
    "expected a number, or one per data centre: {eu: 3, us: 3}",
  );
};

const engineSetting = z
  .union([z.string(), z.number(), z.boolean()])
  .refine((value) => typeof value !== "string" || !isAmbiguous(value), {
    error: ({ input }) => explainSeparators(input as string, BYTE_UNITS, false)!,
  });

/** An engine and its engine-specific settings (`own`), which the engine itself validates. */
const engine = z
  .object({
    name: z.string().describe("The name of the engine, or the path of its module."),
    as,
  })
  .catchall(oneOrMore(engineSetting))
  .transform(({ name, as, ...own }) => ({ name, own, ...(as !== undefined && { as }) }));

const cluster = settings({
  as,
  nodes: setting(oneOrMore(perDataCentre(1)).prefault(3), {
    flag: "--nodes <n>",
    text:
      "Number of nodes in the cluster. A single number, or one per data centre: " +
      "{eu: 3, us: 3}. Nodes are named n1, n2, ... in this order.",
  }),
  wan: setting(oneOrMore(distances).prefault("0ms"), {
    text:
      "One-way latency between data centres, on targets sim and processes: 40ms, or one for " +
      "each pair: {a-b: 2ms, a-c: 70ms, b-c: 70ms}.",
  }),
  clientDc: setting(clientCentres.exactOptional(), {
    text: "The data centre in which the clients run, or a list of several.",
    default: "all that have replicas",
  }),
  latency: setting(oneOrMore(z.string()).exactOptional(), {
    text:
      "Message latency model: lan, lnkd-ssd, lnkd-disk, ymmr, wan " +
      "(docs/concepts/pbs.md), or a file.",
    default: "lan",
  }),
  costs: setting(oneOrMore(z.string()).prefault("auto"), {
    flag: "--costs <profile>",
    text:
      "CPU costs of simulated nodes: auto for the engine's built-in profile, a file from " +
      "`quorum --calibrate`, or none for nodes of unlimited speed.",
  }),
  slow: setting(oneOrMore(slowness()).exactOptional(), {
    flag: "--slow <factor>",
    text: "Multiplies the CPU time of the last node, such as 4.",
    default: "1",
  }),
  hints: setting(oneOrMore(onOrOff()).exactOptional(), {
    text: "Whether nodes store hints for replicas that miss writes (docs/cluster/repair.md).",
    default: "on",
  }),
  antiEntropy: setting(oneOrMore(onOrOff()).exactOptional(), {
    text: "Whether nodes compare and repair replicas by themselves (docs/cluster/repair.md).",
    default: "on, but always off on target sim",
  }),
});

const keyspace = settings({
  as,
  n: setting(oneOrMore(perDataCentre(0)).exactOptional(), {
    flag: "--n <n>",
    text: "Replicas per key in each data centre. A single number, or {eu: 2, us: 1}.",
    default: "3, or the number of nodes if lower",
  }),
  conflicts: setting(
    oneOrMore(choice("conflict policy", CONFLICT_MODES)).prefault(CLUSTER_DEFAULTS.conflicts),
    {
      flag: "--conflicts <policy>",
      text:
        "Policy for concurrent writes: dvv and vector-clock keep both, lww discards one, and " +
        "linearizable orders them.",
    },
  ),
  quorum: setting(oneOrMore(choice("quorum", ["strict", "sloppy"])).prefault("strict"), {
    text:
      "With sloppy, fallback nodes substitute for replicas that " +
      "are down; with strict, they do not.",
  }),
});

const level = choice("level", LEVELS);
const levelOrCount = z.union(
  [level, count({ min: 1 })],
  "expected a number, or a level such as QUORUM",
);

const consistency = settings({
  as,
  level: setting(oneOrMore(level).exactOptional(), {
    flag: "--level <level>",
    text: "Consistency level of reads and writes, instead of r and w (docs/guides/quorums.md).",
    default: "QUORUM",
    older: ["--consistency"],
  }),
  r: setting(oneOrMore(levelOrCount).exactOptional(), {
    flag: "--r <n>",
    text:
      "Replicas that must respond to a read. A number or a " +
      "level; r and w must be set together.",
  }),
  w: setting(oneOrMore(levelOrCount).exactOptional(), {
    flag: "--w <n>",
    text: "Replicas that must acknowledge a write.",
  }),
  pr: setting(oneOrMore(count({ min: 0 })).prefault(0), {
    text: "How many of the replicas that respond to a read must be primaries, not fallback nodes.",
  }),
  pw: setting(oneOrMore(count({ min: 0 })).prefault(0), {
    text:
      "How many of the replicas that acknowledge a write must " +
      "be primaries, not fallback nodes.",
  }),
  fanOut: setting(oneOrMore(choice("fan-out", ["all", "r"])).prefault("all"), {
    flag: "--fan-out <who>",
    text: "Replicas that a read is sent to: all, or only r of them.",
  }),
  hedge: setting(oneOrMore(onOrOff()).exactOptional(), {
    flag: "--hedge <off|on>",
    text:
      "Speculative reads: a read that is slower than usual goes to one more replica. " +
      "Requires fan-out r.",
    default: "off",
  }),
  repair: setting(
    oneOrMore(choice("read repair", ["background", "blocking", "off"])).prefault(
      CLUSTER_DEFAULTS.repair,
    ),
    {
      flag: "--repair <when>",
      text: "Read repair of stale replicas: background, blocking, off.",
    },
  ),
  digests: setting(oneOrMore(onOrOff()).exactOptional(), {
    flag: "--digests <on|off>",
    text:
      "One replica sends the value, and the others a hash. " +
      "A mismatch costs a second round trip.",
    default: "on, unless repair is off",
  }),
})
  .refine(({ level, r, w }) => level === undefined || (r === undefined && w === undefined), {
    message: "level cannot be combined with r and w; remove r and w, or set them to levels instead",
    path: ["level"],
  })
  .refine(({ r, w }) => (r === undefined) === (w === undefined), {
    message: "r and w must be set together; specify both",
  });

const properties = z.record(z.string(), oneOrMore(z.union([z.string(), z.number(), z.boolean()])));

const workload = settings({
  as,
  name: setting(oneOrMore(z.string()), {
    text:
      "The operation mix and key distribution: workloada, readrandom or another workload from " +
      "docs/reference/workloads.md, or a YCSB file, workload file, trace or model.",
  }),
  sequence: setting(onOrOff("expected true; list the workloads in `name`").exactOptional(), {
    text:
      "Runs the workloads in `name` one after another on one store, instead of each on its " +
      "own. Stale reads and lost writes are then not checked.",
  }),
  records: setting(oneOrMore(count({ min: 1 })).prefault(10_000), {
    flag: "--records <n>",
    text: "Records to load before measuring (not timed).",
  }),
  operations: setting(oneOrMore(count({ min: 1 })).exactOptional(), {
    flag: "--operations <n>",
    text:
      "Operations to measure. If `time` is also set, the run " +
      "ends at whichever limit comes first.",
    default: "100,000; `records` for db_bench and in a sequence; no limit with `time` alone",
  }),
  warmup: setting(oneOrMore(count({ min: 0 })).exactOptional(), {
    flag: "--warmup <n>",
    text: "Warm-up operations to run before measuring.",
    default: "5 % of the operations, at most 20,000; 20,000 in a timed run",
  }),
  warmupTime: setting(oneOrMore(duration({ min: 1, max: 86_400_000 })).exactOptional(), {
    flag: "--warmup-time <time>",
    text:
      "Duration of the warm-up, such as 5s, instead of a number of operations. It is the same " +
      "for fast and slow engines.",
  }),
  cold: setting(oneOrMore(onOrOff()).exactOptional(), {
    flag: "--cold",
    text:
      "Measure without warm-up, and with the store's files evicted from the page cache. The " +
      "store is reopened first. Requires Linux.",
  }),
  time: setting(oneOrMore(duration({ min: 1, max: 7 * 86_400_000 })).exactOptional(), {
    flag: "--time <time>",
    text:
      "Duration of the measured phase, such as 30s. Workloads that are not steady, such as " +
      "fills, are not ranked if it cuts their operations short.",
  }),
  value: setting(oneOrMore(valueSize()).prefault(1000), {
    flag: "--value <bytes>",
    text: "Size of a value, or a range: 200..10kB.",
  }),
  compressionRatio: setting(oneOrMore(compressionRatio()).exactOptional(), {
    flag: "--compression-ratio <ratio>",
    text: "Compressed size / original size of values, from 0 to 1 (incompressible).",
    default: "0.5; YCSB workloads use YCSB's random bytes",
  }),
  ...ACCESS_SETTINGS,
  trace: setting(oneOrMore(z.string()).exactOptional(), {
    flag: "--trace <file>",
    text:
      "CSV, Redis MONITOR output or model that the trace workload replays " +
      "(docs/guides/traces.md). The entire file is replayed unless " +
      "`operations` or `time` sets a limit.",
  }),
  properties: setting(properties.prefault({}), {
    flag: "--property <name=value>",
    text:
      "Workload properties, using YCSB's names, or the parameters of a workload file. Specify " +
      "all proportions; they must sum to 1.",
  }),
})
  .refine(({ warmup, cold }) => !warmup || !cold?.every(Boolean), {
    message: "a cold store is measured without warm-up; remove either warmup or cold",
    path: ["warmup"],
  })
  .refine(({ warmupTime, cold }) => !warmupTime || !cold?.every(Boolean), {
    message: "a cold store is measured without warm-up; remove the warm-up time or cold",
    path: ["warmupTime"],
  })
  .refine(({ warmupTime, warmup }) => !warmupTime || !warmup, {
    message: "the warm-up has either a time or a number of operations; remove one of them",
    path: ["warmupTime"],
  })
  .refine(({ warmupTime, time }) => !warmupTime || time !== undefined, {
    message: "a timed warm-up requires a time for the measured phase too; add one, such as 15s",
    path: ["warmupTime"],
  })
  .refine(({ name, value }) => !value.some(isSizeRange) || name.every(hasValueSizes), {
    message: SIZE_RANGE_PROBLEM,
    path: ["value"],
  })
  .refine(({ name, trace }) => trace === undefined || name.includes(TRACE.name), {
    message:
      "a trace file requires the trace workload; select that workload, or remove this setting",
    path: ["trace"],
  });

const ramp = settings({
  from: rate().describe("Operations per second at the start of the ramp."),
  to: rate().describe("Operations per second at the end of the ramp and afterwards."),
  over: duration({ min: 1 }).describe("Duration of the ramp, counted from the first operation."),
  steps: count({ min: 2, max: 1000 })
    .exactOptional()
    .describe("Divides the ramp into this many equal steps, the first at `from`."),
});

const limit = () => duration({ min: 0.001 }).exactOptional();
/** Settings of the search for the highest rate that stays within the latency limits. */
const highest = settings({
  p50: limit(),
  p95: limit(),
  p99: limit().describe("Upper limit on the 99th percentile of the response time: 10ms."),
  p999: limit(),
  from: rate().default(1000).describe("The rate that is tried first. Default: 1000."),
  tries: count({ min: 1, max: 50 })
    .default(12)
    .describe("Maximum number of runs in the search. Default: 12."),
}).refine(({ p50, p95, p99, p999 }) => [p50, p95, p99, p999].some((each) => each !== undefined), {
  message: "specify at least one latency limit, such as p99: 10ms",
});

const load = settings({
  as,
  clients: setting(oneOrMore(count({ min: 1, max: 1_000_000 })).prefault(16), {
    flag: "--clients <n>",
    text:
      "Logical clients. Without a rate, each waits for its response; with a rate, it is the " +
      "maximum number of requests in flight.",
    older: ["--threads"],
  }),
  cores: setting(oneOrMore(count({ min: 1, max: CORES_MAX })).exactOptional(), {
    flag: "--cores <n>",
    text:
      "Number of load generators that the clients are divided among. They are threads for an " +
      "engine and processes for other targets; sim and process always use one.",
    default: "one",
  }),
  thinkTime: setting(
    oneOrMore(
      duration({ min: 0, max: 3_600_000 }).refine(
        Number.isInteger,
        "must be a whole number of milliseconds, such as 5ms, because timers have 1 ms resolution",
      ),
    ).exactOptional(),
    {
      flag: "--think-time <time>",
      text:
        "Pause between a response and the client's next operation, such as 5ms. Timers may " +
        "add a millisecond. Cannot be combined with a rate.",
      default: "none",
    },
  ),
  rate: setting(
    oneOrMore(z.union([rate(), ramp], "expected a rate, or {from, to, over}")).exactOptional(),
    {
      flag: "--rate <ops>",
      text:
        "Operations per second, regardless of how fast the store responds. {from, to, over} " +
        "defines a ramp; add `steps` for a stepped ramp.",
      default: "none",
    },
  ),
  arrivals: setting(
    oneOrMore(choice("arrival process", ["constant", "poisson"])).prefault("constant"),
    { flag: "--arrivals <law>", text: "Arrival process when a rate is set: constant or poisson." },
  ),
  speed: setting(oneOrMore(speed()).exactOptional(), {
    flag: "--speed <factor>",
    text:
      "Replays a trace at its recorded times: 1 keeps the gaps, 10 is ten times as fast. " +
      "There is no warm-up unless `warmup` is set.",
    default: "the gaps are ignored",
  }),
  waitForCompactions: setting(oneOrMore(onOrOff()).exactOptional(), {
    flag: "--wait-for-compactions",
    text: "Writes wait until no compaction is due, to measure amplification in a steady state.",
  }),
  writeRate: setting(oneOrMore(rate()).exactOptional(), {
    text: "Puts per second of the extra client in readwhilewriting.",
    default: "unlimited",
  }),
  recordLatency: setting(oneOrMore(onOrOff()).exactOptional(), {
    text: "With false, only throughput is measured, which saves reading the clock.",
    default: "true",
  }),
  highest: setting(highest.exactOptional(), {
    text:
      "Finds the highest rate within a latency limit: {p99: 10ms}, or p50, p95, p999. `from` " +
      "(1000) is tried first; `tries` (12) limits the runs.",
  }),
})
  .refine(({ rate, highest }) => rate === undefined || highest === undefined, {
    message: "a rate cannot be combined with `highest`, which searches for it; remove one of them",
    path: ["rate"],
  })
  .refine(({ rate, highest, thinkTime }) => !thinkTime || !(rate ?? highest), {
    message:
      "think time cannot be combined with a rate, which determines when each operation is " +
      "sent; remove one of them",
    path: ["thinkTime"],
  })
  .refine(({ speed, rate, highest, thinkTime }) => !speed || !(rate ?? highest ?? thinkTime), {
    message:
      "with a speed, the trace determines when each operation is sent, so it cannot be " +
      "combined with a rate, `highest` or think time; remove one of them",
    path: ["speed"],
  })
  .refine(({ speed, cores }) => !speed || !cores, {
    message: "only a single load generator can keep the order of a trace; remove cores",
    path: ["speed"],
  })
  .refine(({ cores, waitForCompactions }) => !cores || !waitForCompactions?.includes(true), {
    message: "waiting for compactions is not supported with several load generators; remove cores",
    path: ["waitForCompactions"],
  });

const TARGET_SUMMARIES = listTargets().map((name) => `${name}: ${getTarget(name).summary}.`);

/** The settings of one "part": a sub-experiment under `parts`, or a file that has no `parts`. */
const part = {
  repeat: setting(count({ min: 1, max: 10_000 }).prefault(1), {
    flag: "--repeat <n>",
    text: "Runs per configuration. A ranking requires 3.",
  }),
  target: setting(oneOrMore(choice("target", listTargets())).exactOptional(), {
    text: `What to benchmark. ${TARGET_SUMMARIES.join(" ")}`,
    default: "inferred from the other settings: engine, process, store or computed",
  }),
  addresses: setting(z.array(address).min(1).exactOptional(), {
    text: "Nodes of a running cluster, as HOST:PORT.",
  }),
  store: setting(
    oneOrMore(
      withShorthand(store, "address", "expected an address, or {start: redis}"),
    ).exactOptional(),
    {
      text: "External databases to benchmark instead of a ringbench engine or cluster.",
    },
  ),
  engine: setting(
    oneOrMore(
      withShorthand(engine, "name", "expected an engine, or {name: lsm, tiered: true}"),
    ).prefault(CLUSTER_DEFAULTS.engine),
    {
      text:
        "hashlog, lsm, memory, leveldb, rocksdb, lmdb, sqlite, a driver, a group of drivers " +
        "(go, rust, c, native), or your own. " +
        "May include engine settings (docs/reference/settings.md), which apply to every node: " +
        "{name: lsm, memtableBytes: [4MiB, 8MiB]}.",
    },
  ),
  rival: setting(
    oneOrMore(
      withShorthand(rival, "command", "expected a command, or {command: db_bench, cache: 1GiB}"),
    ).exactOptional(),
    { text: "External programs that run the benchmarks of db_bench." },
  ),
  durability: setting(oneOrMore(choice("durability", DURABILITIES)).exactOptional(), {
    flag: "--durability <level>",
    text: "Durability of acknowledged writes: memory, os, group, sync.",
    default: `${ENGINE_DURABILITY}; ${CLUSTER_DEFAULTS.durability} on a cluster`,
  }),
  cache: setting(oneOrMore(size({ min: 0 })).prefault("32MiB"), {
    flag: "--cache <bytes>",
    text: "Memory for caches and write buffers, shared by all nodes.",
  }),
  memory: setting(oneOrMore(size({ min: 1 })).exactOptional(), {
    flag: "--memory <bytes>",
    text:
      "Memory limit for an engine, including the page cache of its files. For a " +
      "multi-process cluster or a database that ringbench starts, the limit applies to each " +
      "node. Requires Linux.",
    default: "none",
  }),
  cluster: setting(oneOrMore(cluster).prefault({}), {
    text: "Nodes of the cluster, and latencies between them.",
  }),
  keyspace: setting(oneOrMore(keyspace).prefault({}), {
    text: "Replicas of each key, and the policy for concurrent writes.",
  }),
  consistency: setting(
    oneOrMore(withShorthand(consistency, "level", "expected a level, or {r: 2, w: 2}")).prefault(
      {},
    ),
    {
      text: "How many replicas must respond to a read and to a write.",
    },
  ),
  workload: setting(
    oneOrMore(withShorthand(workload, "name", "expected a workload, or its settings")),
    {
      text: "The operations, and the records that they work on.",
    },
  ),
  load: setting(oneOrMore(load).prefault({}), {
    text: "Clients, and the rate of their operations.",
  }),
  faults: setting(
    z
      .union(
        [timeline, z.record(name, timeline)],
        "expected a list of faults, or several lists by name",
      )
      .prefault([]),
    {
      text: "Faults to inject. To compare several lists, name them: {healthy: [], killed: [...]}.",
      default: "none",
    },
  ),
  placement: setting(
    oneOrMore(
      withShorthand(
        placement,
        "strategy",
        "expected a strategy, or {strategy: random-tokens, nodes: 30}",
      ),
    ).exactOptional(),
    { text: "How evenly keys are placed on nodes." },
  ),
  detection: setting(
    oneOrMore(
      withShorthand(detection, "protocol", "expected a protocol, or {protocol: swim, members: 16}"),
    ).exactOptional(),
    {
      text: "How quickly failures are detected, and how often they are reported falsely.",
    },
  ),
  staleness: setting(
    oneOrMore(
      withShorthand(staleness, "latency", "expected a model, or {latency: lnkd-disk, r: 1}"),
    ).exactOptional(),
    {
      text: "The fraction of stale reads predicted by the PBS model (docs/concepts/pbs.md).",
    },
  ),
};

/** The settings that determine the runs. */
export const partSchema = settings(part);
export type PartSettings = z.output<typeof partSchema>;

/** Like `partSchema`'s shape, but the workload is optional because each part may set its own. */
export const sharedPart = { ...part, workload: part.workload.exactOptional() };

const GROUPS = {
  store,
  rival,
  cluster,
  keyspace,
  consistency,
  workload,
  load,
  placement,
  detection,
  staleness,
};

/** The complete table. Each group precedes the settings that it contains. */
export const SETTINGS: readonly Setting[] = describeSettings(part, GROUPS);

/** Applies to the entire file; parts cannot override it. */
export const seed = setting(count({ min: 0, max: 2 ** 52 }).prefault(1), {
  flag: "--seed <n>",
  text: "Determines the order of the runs, and all random choices in them.",
});

/** The settings that a command can accept: those of a part, plus the seed. */
export const commandSettingsSchema = settings({ ...part, seed });
export type CommandSettings = z.output<typeof commandSettingsSchema>;
export const COMMAND_SETTINGS: readonly Setting[] = [
  ...SETTINGS,
  ...describeSettings({ seed }, {}),
];
