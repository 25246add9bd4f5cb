// The settings of a node process, in YAML or JSON. Settings are described with their purpose,
// default and trade-off, which editors show through the JSON Schema.
//
// Environment variables override the file. A variable's name is `RINGBENCH_NODE_` followed by the
// setting in upper snake case, such as RINGBENCH_NODE_LISTEN or RINGBENCH_NODE_CACHE_BYTES.
// RINGBENCH_NODE_SEEDS is a comma-separated list, and each field of `tls` has its own variable,
// such as RINGBENCH_NODE_TLS_KEY.

import { isPair, LineCounter, type Node, parseDocument, visit } from "yaml";
import { z } from "zod";
import { DURABILITIES } from "../../engines/engine.ts";
import { ClusterError } from "../errors.ts";
import { NODE_DEFAULTS } from "../node-defaults.ts";
import { LONGEST_WRITE_MS } from "../replication/write-request.ts";
import { WAN_MS_MAX } from "../transport/wan.ts";
import { NODE_NAME } from "../wire/bytes.ts";
import {
  bandwidth,
  count,
  onOrOff,
  positiveSize,
  rate,
  ratio,
  size,
  timeIn,
} from "./setting-values.ts";
import { findYamlAliasExcess, findYamlTextExcess } from "./yaml-limits.ts";

const ENV_PREFIX = "RINGBENCH_NODE_";

const name = z
  .string()
  .regex(NODE_NAME, 'must be 1 to 64 letters, digits or characters from "._-"');
const ADDRESS = /^(\[[0-9a-fA-F:]+\]|[^\s:*[\]]+):\d{1,5}$/;
const address = z.string().regex(ADDRESS, "must be HOST:PORT");
const listenAddress = z
  .string()
  .regex(ADDRESS, "must be HOST:PORT; use 0.0.0.0 for all addresses of this machine");
const graceRange = z
  .number()
  .min((2 * LONGEST_WRITE_MS) / 1000, "must be at least 20, twice the longest write");
const onByDefault = onOrOff.prefault(true);

const placementFields = {
  dc: name
    .default("dc1")
    .describe("The data centre of the node. Replicas are set per data centre."),
  rack: name
    .exactOptional()
    .describe(
      "The rack of the node. Nodes in one rack may fail together, so replicas are spread " +
        "over racks. Default: the node's id.",
    ),
  capacity: ratio
    .prefault(1)
    .describe("The node's share of the data, relative to the capacities of other nodes."),
};

const keyspace = z
  .strictObject({
    name,
    replicas: z
      .record(name, count)
      .describe(
        "The number of replicas, N, by data centre. A write is stored N times, and succeeds " +
          "with up to N - W replicas down.",
      ),
    conflicts: z
      .enum(["dvv", "vector-clock", "lww", "linearizable"])
      .exactOptional()
      .describe(
        "How concurrent writes are handled. dvv, the default, keeps both; lww drops one; " +
          "linearizable prevents them, and requires a majority for every request.",
      ),
    quorum: z
      .enum(["strict", "sloppy"])
      .exactOptional()
      .describe(
        "With sloppy, fallback nodes replace replicas that are down, and reads may be stale.",
      ),
    /** `group`: synced to disk by a group commit. `os`: passed to the OS, but not synced. */
    durability: z
      .enum(DURABILITIES)
      .exactOptional()
      .describe(
        "How durable a write is before a replica acknowledges it. Default: group; os is faster.",
      ),
    /** The number of siblings at which a write without a context is rejected. */
    siblingsMax: count.exactOptional(),
    /**
     * How many request ids of overwritten writes are kept per replica and key, to detect retries.
     */
    requestMemory: count.exactOptional(),
    keyBytesMax: size.exactOptional(),
    valueBytesMax: size.exactOptional(),
  })
  .describe("The settings of a keyspace, which must be the same on all nodes.");

export const nodeConfigSchema = z
  .strictObject({
    $schema: z.string().exactOptional(),
    cluster: name
      .default("ringbench")
      .describe("The name of the cluster. Nodes of other clusters are rejected."),
    id: name.describe(
      "The name of the node, unique in the cluster. It must never " +
        "change, because the node's data is tied to it.",
    ),
    listen: listenAddress.describe(
      "The address to listen on for clients and other nodes. Port 0 selects a free port.",
    ),
    advertise: address
      .exactOptional()
      .describe(
        "The address at which clients and other nodes reach this node, if it differs from " +
          "`listen`, such as behind a proxy or in a container.",
      ),
    dir: z
      .string()
      .min(1)
      .describe(
        "The folder for all of this node's data. It must not be shared with another node. " +
          "In the files that `cluster up` writes, ID/data means the folder beside the file.",
      ),
    engine: z
      .string()
      .default(NODE_DEFAULTS.engine)
      .describe("The storage engine: a name such as lsm or rocksdb, or a custom engine."),
    engineSettings: z
      .record(z.string(), z.union([z.string(), z.number(), z.boolean()]))
      .default({})
      .describe("Engine-specific settings for the stores of keyspaces, such as {tiered: true}."),
    cacheBytes: size
      .prefault(NODE_DEFAULTS.cacheBytes)
      .describe(
        "The memory for each store's caches and recently written data, in bytes. A node with " +
          "one keyspace has four stores: its data, its key index, the hints and the ring.",
      ),
    nodeCacheBytes: size
      .exactOptional()
      .describe(
        "The memory for the caches and recently written data of all stores together, in bytes. " +
          "It replaces cacheBytes, and gives most of the memory to the data.",
      ),
    scratch: onOrOff
      .prefault(false)
      .describe(
        "Allows a power loss to destroy all data, whatever the durability setting. Intended " +
          "for benchmarks at durability os.",
      ),
    ...placementFields,
    nodes: z
      .array(z.strictObject({ id: name, address, ...placementFields }))
      .default([])
      .describe(
        "The initial nodes of the cluster, the same in every node's file. Omit this for a " +
          "node that joins later.",
      ),
    seeds: z
      .array(address)
      .default([])
      .describe("The addresses that a joining node contacts. One reachable seed is enough."),
    keyspaces: z.array(keyspace).min(1),
    http: listenAddress
      .exactOptional()
      .describe(
        "The address that serves a status page, and /metrics for Prometheus. Default: none.",
      ),
    readiness: listenAddress
      .exactOptional()
      .describe(
        "The address that answers GET /ready, without TLS and with nothing else: 200 if the " +
          "node serves and is in the ring, and otherwise 503. Default: none.",
      ),
    tls: z
      .strictObject({
        ca: z
          .string()
          .describe(
            "A PEM file with the certificate authority that signed the " +
              "certificates of nodes and clients.",
          ),
        cert: z.string(),
        key: z.string(),
      })
      .exactOptional()
      .describe(
        "Required unless the node listens only on loopback addresses. Each field is the path " +
          "of a PEM file, or the PEM text itself.",
      ),
    tokens: z
      .string()
      .exactOptional()
      .describe(
        'A file of "TOKEN ROLE" lines, the same on all nodes. The roles are read, write and ' +
          "admin. If tls is also set, certificates only allow clients to connect. With neither " +
          "setting, clients have full access.",
      ),
    requestsMax: count
      .prefault(4096)
      .describe(
        "The maximum number of open client requests. Further requests " + "wait or are rejected.",
      ),
    requestBytesMax: size
      .prefault(256 * 1024 * 1024)
      .describe(
        "The maximum total size of open writes and of the results of reads. " +
          "Half of it is reserved for other nodes.",
      ),
    connectionsMax: count
      .prefault(1024)
      .describe(
        "The maximum number of connections. An eighth of them is reserved for other nodes.",
      ),
    replicaCalls: z
      .enum(["stream", "unary"])
      .default("stream")
      .describe(
        "How requests are sent to replicas. unary makes one gRPC call per request, as a slow " +
          "baseline for benchmarks.",
      ),
    wanMs: timeIn("ms", z.number().min(0).max(WAN_MS_MAX))
      .prefault(0)
      .describe(
        "An artificial one-way delay between data centres in milliseconds, the same on all " +
          "nodes. Intended for benchmarks on one machine.",
      ),
    wanPairsMs: z
      .record(z.string(), timeIn("ms", z.number().min(0).max(WAN_MS_MAX)))
      .optional()
      .describe("Shorter delays than wanMs for single pairs of data centres, such as {eu-uk: 5}."),
    upkeepBytesPerSecond: bandwidth
      .prefault(NODE_DEFAULTS.upkeepBytesPerSecond)
      .describe(
        "The bandwidth limit for background maintenance: hints, repair and transfers. Below " +
          "it, repair and transfers slow down by themselves when requests have to wait.",
      ),
    antiEntropy: onByDefault.describe(
      "Whether this node starts to compare replicas by itself. Without that, a stale replica " +
        "may stay stale until it is read, or until `cluster repair`.",
    ),
    antiEntropySeconds: timeIn("s")
      .prefault(NODE_DEFAULTS.antiEntropyIntervalMs / 1000)
      .describe("The time between two comparisons of a partition with the same replica."),
    tombstoneGraceSeconds: timeIn("s", graceRange)
      .prefault(NODE_DEFAULTS.tombstoneGraceMs / 1000)
      .describe(
        "How long the tombstone of a deleted key stays after all nodes have it, the same on all " +
          "nodes. No message may take longer, and a write's timeout may be at most half of it.",
      ),
    hints: onByDefault.describe(
      "Whether this node stores hints for replicas that miss a write. Without them, sloppy " +
        "quorums act as strict ones, and level ANY as ONE.",
    ),
    hintWindowSeconds: timeIn("s")
      .prefault(NODE_DEFAULTS.hintWindowMs / 1000)
      .describe(
        "How long hints are stored for a node that is down. After that, anti-entropy repairs it.",
      ),
    failureDetector: z
      .enum(["swim", "phi"])
      .default("swim")
      .describe(
        "The failure detector, the same on all nodes. phi is slower, but has few false positives.",
      ),
    autoscale: z
      .strictObject({
        /** The minimum and maximum number of nodes in each data centre. */
        min: count,
        max: count,
        /** The target request rate for a node of capacity 1. */
        requestsPerSecond: rate.exactOptional(),
        /** The target data size for a node of capacity 1. */
        storedBytes: positiveSize.exactOptional(),
        /** The time between two evaluations of the load. */
        intervalMs: timeIn("ms").exactOptional(),
        /** The window over which requests are counted. */
        smoothingMs: timeIn("ms").exactOptional(),
        /** A node is removed after it has been unneeded for this long. */
        coolDownMs: timeIn("ms").exactOptional(),
        /** Reports scaling decisions without carrying them out. */
        isDryRun: onOrOff.exactOptional(),
      })
      .exactOptional()
      .describe(
        "Adds and removes nodes according to the load. Requires a supervisor that can start nodes.",
      ),
  })
  .refine(({ nodes, seeds }) => nodes.length > 0 || seeds.length > 0, {
    message:
      "list the cluster's initial nodes in `nodes`, or an existing node's address in `seeds`",
    path: ["nodes"],
  });

export type NodeConfig = z.output<typeof nodeConfigSchema>;

/**
 * @param file the source of the text, for error messages
 * @throws ClusterError CLUSTER_SETTINGS, which lists every problem with its location
 */
export function parseNodeConfig(
  text: string,
  environment: Readonly<Record<string, string | undefined>> = {},
  file = "the node's settings",
): NodeConfig {
  const createError = (problem: string) =>
    new ClusterError("CLUSTER_SETTINGS", `${file}: ${problem}`);
  const document = readYaml(text, createError);
  if (typeof document !== "object" || document === null || Array.isArray(document)) {
    throw createError("expected a mapping of settings, such as `id: n1`");
  }
  const fromEnvironment = readOverrides(environment, createError);
  const settings = { ...document, ...fromEnvironment };
  // Nodes may share a file that names the authority, and get their own certificates from variables.
  if (fromEnvironment.tls !== undefined && "tls" in document && typeof document.tls === "object") {
    settings.tls = { ...document.tls, ...fromEnvironment.tls };
  }
  const result = nodeConfigSchema.safeParse(settings);
  if (result.success) return result.data;
  const problems = result.error.issues.map(({ path, message }) => {
    const [setting = ""] = path;
    const from = Object.hasOwn(fromEnvironment, setting) ? ", from the environment" : "";
    return path.length === 0 ? message : `${path.join(".")}${from}: ${message}`;
  });
  throw createError(problems.join("; "));
}

/** Parses YAML. Throws the error that `createError` returns for the first problem. */
function readYaml(text: string, createError: (problem: string) => ClusterError): unknown {
  const textExcess = findYamlTextExcess(text);
  if (textExcess !== undefined) throw createError(textExcess);
  const lineCounter = new LineCounter();
  const document = parseDocument(text, { lineCounter });
  const [error] = document.errors;
  if (error !== undefined) throw createError(`invalid YAML: ${error.message.split(/:?\n/)[0]}`);
  const aliasExcess = findYamlAliasExcess(document);
  if (aliasExcess !== undefined) throw createError(aliasExcess);
  const formatLocation = (node: Node, ancestors: readonly unknown[]) => {
    const setting = ancestors
      .flatMap((ancestor) => (isPair(ancestor) ? String(ancestor.key) : []))
      .join(".");
    return `${setting}, line ${lineCounter.linePos(node.range![0]).line}`;
  };
  visit(document, {
    Scalar: (_, scalar, ancestors) => {
      // YAML reads 64.000 as 64, but the author may have meant 64 thousand.
      const [, integerPart] = /^(\d+)\.000$/.exec(scalar.source ?? "") ?? [];
      if (integerPart === undefined || typeof scalar.value !== "number") return;
      const problem =
        `${integerPart}.000 is ambiguous; write either ` + `${integerPart} or ${integerPart}000`;
      throw createError(`${formatLocation(scalar, ancestors)}: ${problem}`);
    },
    Alias: (_, alias, ancestors) => {
      if (alias.resolve(document) !== undefined) return;
      const problem =
        `${formatLocation(alias, ancestors)}: YAML reads ` + `*${alias.source} as an alias`;
      throw createError(
        `${problem}; put it in quotes, or use 0.0.0.0 for all addresses of this machine`,
      );
    },
  });
  try {
    return document.toJS();
  } catch (cause) {
    // The parser rejects deeply nested aliases, which could exhaust memory.
    throw createError(`invalid YAML: ${(cause as Error).message}`);
  }
}

/** Whether the address stands for all of the machine's addresses, which peers cannot connect to. */
export function isWildcardAddress(address: string): boolean {
  return /^(0\.0\.0\.0|\[::\]):/.test(address);
}

/** Returns the address at which peers and clients reach a node that listens on `port`. */
export function getAdvertisedAddress(
  { id, listen, advertise, nodes }: NodeConfig,
  port: number,
): string {
  if (advertise !== undefined) return advertise;
  const listed = isWildcardAddress(listen) ? nodes.find((node) => node.id === id) : undefined;
  return listed?.address ?? listen.replace(/:\d+$/, `:${port}`);
}

/**
 * Whether Kubernetes set this variable to describe a Service. It does so in every pod, for each
 * Service of the namespace, so those named `ringbench-node` or `ringbench-node-*` share our prefix
 * (https://kubernetes.io/docs/concepts/services-networking/service/#environment-variables, and
 * pkg/kubelet/envvars/envvars.go in its sources).
 */
function isServiceLink(variable: string, text: string): boolean {
  return (
    /_SERVICE_(HOST|PORT(_\w+)?)$/.test(variable) ||
    /_PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?$/.test(variable) ||
    // Only the value distinguishes this one from a mistake such as RINGBENCH_NODE_PORT=7101.
    (variable.endsWith("_PORT") && /^(tcp|udp|sctp):\/\//.test(text))
  );
}

/**
 * Returns the settings in environment variables.
 * Throws the error that `createError` returns for a variable that names no setting.
 */
function readOverrides(
  environment: Readonly<Record<string, string | undefined>>,
  createError: (problem: string) => ClusterError,
): Record<string, unknown> & { tls?: object } {
  const overrides: ReturnType<typeof readOverrides> = {};
  for (const [variable, text] of Object.entries(environment)) {
    if (!variable.startsWith(ENV_PREFIX) || text === undefined) continue;
    if (isServiceLink(variable, text)) continue;
    const words = variable.slice(ENV_PREFIX.length).toLowerCase();
    const setting = words.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
    const [, tlsField] = /^tls_(ca|cert|key)$/.exec(words) ?? [];
    if (tlsField !== undefined) overrides.tls = { ...overrides.tls, [tlsField]: text };
    else if (setting === "seeds") overrides.seeds = text.split(/[\s,]+/).filter(Boolean);
    else if (setting === "tls") {
      const advice = `set ${variable}_CA, ${variable}_CERT and ${variable}_KEY`;
      throw createError(`the environment variable ${variable} cannot hold three files: ${advice}`);
    } else if (Object.hasOwn(nodeConfigSchema.shape, setting)) {
      overrides[setting] = text;
    } else {
      const advice = "correct or unset it; `ringbench node --schema` lists the settings";
      throw createError(`the environment variable ${variable} names no setting: ${advice}`);
    }
  }
  return overrides;
}
