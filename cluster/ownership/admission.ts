// Admits new nodes to the cluster and refuses nodes of other clusters. A new node sends an
// introduction with its settings; both sides report a refusal with its reason.
//
// Steps of a new node, whose disk has no ring:
//  1. It sends its introduction to the seeds, or to the other nodes of its configured ring, until
//     one of them admits it and sends it the ownership (ownership.ts).
//  2. If some nodes refuse it and none admits it within ADMISSION_TIMEOUT_MS, the refusal is final.
//     The wait ensures that a single misconfigured node cannot keep new nodes out.
//  3. If it has a configured ring and gets no response, it starts alone, as the other nodes may be
//     down. It keeps sending its introduction, and may still be refused.
//
// Invariants:
//  I1. Messages from another cluster, which has a different name or initial ring, change nothing.
//
// The texts of refusals are sent to other nodes, so they are part of simulation digests.

import { ClusterError, createMessageError } from "../errors.ts";
import type { Keyspace } from "../keyspace.ts";
import type { RefusedEvent } from "../membership/events.ts";
import type { Ring } from "../ring/ring.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { encodeOwnership, type Ownership } from "./ownership.ts";
import {
  decodeOwnershipMessage,
  encodeOwnershipMessage,
  type OwnershipMessage,
  type OwnershipMessageBody,
} from "./ownership-messages.ts";

type Reason = Extract<OwnershipMessage, { readonly kind: "refused" }>["reason"];

const GREETING_INTERVAL_MS = 250;
const GREETINGS_PER_ATTEMPT = 3;
const ADMISSION_TIMEOUT_MS = 1000;
/** A node without a ring gives up if no seed has responded within this time. */
const SEED_TIMEOUT_MS = 30_000;
/** The shortest time between two reported refusals of the same node. */
const REPORT_INTERVAL_MS = 10_000;
const REPORTED_NODES_MAX = 1000;

interface AdmissionParts {
  readonly runtime: Pick<Runtime, "nodeId" | "clock" | "timers" | "random">;
  readonly cluster: string;
  readonly keyspaces: readonly Keyspace[];
  readonly seeds: readonly NodeId[];
  readonly current: () => Ownership | undefined;
  readonly send: (to: NodeId, payload: Uint8Array) => void;
  /** Called for each message from a node of this cluster, or from a client. */
  readonly onMessage: (from: NodeId, message: OwnershipMessage) => void;
  readonly onRefused: (event: RefusedEvent) => void;
  /** Called if this node started alone and was refused later. */
  readonly onRejected: (error: ClusterError) => void;
}

/** The state of a new node until it is admitted. */
interface PendingAdmission {
  readonly sinceMs: number;
  readonly others: readonly NodeId[];
  readonly refusedBy: Set<NodeId>;
  /** The time of the first refusal. */
  refusedMs: number;
  /** The explanation in the latest refusal. */
  text: string;
  /** Settles the promise of `requestAdmission`; undefined once the node has started alone. */
  settle: ((error?: ClusterError) => void) | undefined;
}

export class Admission {
  readonly #parts: AdmissionParts;
  readonly #lastReportMsByNode = new Map<NodeId, number>();
  #pending: PendingAdmission | undefined;
  #greetings = 0;
  #stopGreeting: (() => void) | undefined;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
  }

  /**
   * Requests admission for this new node; resolves when it may serve.
   * @throws ClusterError CLUSTER_REFUSED; CLUSTER_TIMEOUT if it has no ring and no seed responds;
   *         CLUSTER_SETTINGS if it has neither a ring nor seeds; CLUSTER_CLOSED
   */
  requestAdmission(nodes: readonly NodeId[]): Promise<void> {
    const { runtime, seeds, current } = this.#parts;
    const others = [...new Set([...seeds, ...nodes])].filter((node) => node !== runtime.nodeId);
    if (others.length === 0) {
      if (current() !== undefined) return Promise.resolve();
      const text =
        "a new node requires an initial ring, or seeds of an " +
        "existing cluster; configure one of the two";
      return Promise.reject(new ClusterError("CLUSTER_SETTINGS", text));
    }
    const sinceMs = runtime.clock.nowMs();
    return new Promise((resolve, reject) => {
      const settle = (error?: ClusterError): void => {
        if (error === undefined) resolve();
        else reject(error);
      };
      this.#pending = { sinceMs, others, refusedBy: new Set(), refusedMs: 0, text: "", settle };
      this.#greet();
    });
  }

  stop(): void {
    this.#end(new ClusterError("CLUSTER_CLOSED", "the node was stopped before it was admitted"));
  }

  send(to: NodeId, body: OwnershipMessageBody): void {
    const { cluster, current, send } = this.#parts;
    send(to, encodeOwnershipMessage({ ...body, cluster, founding: current()?.founding ?? 0 }));
  }

  /** @throws ClusterError CLUSTER_MESSAGE for a malformed message, which changes nothing */
  receive(from: NodeId, payload: Uint8Array): void {
    const message = decodeOwnershipMessage(payload);
    const { cluster, current, onMessage } = this.#parts;
    const { founding = 0 } = current() ?? {};
    // `founding` identifies the initial ring of a cluster; it is 0 for a sender that has no ring.
    const isSameFounding =
      message.founding === 0 || founding === 0 || message.founding === founding;
    if (message.kind === "refused") this.#handleRefusal(from, message.reason, message.text);
    else if (message.cluster !== cluster) {
      const mismatch = `it belongs to cluster ${message.cluster}, not ${cluster}`;
      const advice =
        "use the same cluster name on both nodes, or remove one from the other's seeds";
      this.#refuse(from, "cluster", `${mismatch}: ${advice}`);
    } else if (message.kind === "greet")
      this.#checkIntroduction(from, decodeIntroduction(message.text), isSameFounding);
    else if (!isSameFounding) this.#refuse(from, "founding", FOUNDING_MISMATCH);
    else {
      onMessage(from, message);
      if (message.kind === "welcome") this.#end();
    }
  }

  #checkIntroduction(from: NodeId, theirs: Introduction, isSameFounding: boolean): void {
    const { runtime, keyspaces, current } = this.#parts;
    const ownership = current();
    // A node that has no ownership yet cannot admit other nodes.
    if (ownership === undefined) return;
    const ours = createIntroduction(runtime.nodeId, ownership.ring, keyspaces);
    const difference = describeKeyspaceDifference(theirs.keyspaces, ours.keyspaces);
    if (theirs.ring !== "" && theirs.ring !== ours.ring) {
      this.#refuse(from, "ring", `its ring has ${theirs.ring}, not ${ours.ring}: ${REJOIN_ADVICE}`);
    } else if (!isSameFounding) this.#refuse(from, "founding", FOUNDING_MISMATCH);
    else if (difference !== undefined) {
      const advice = "configure it with the cluster's keyspaces";
      this.#refuse(from, "keyspaces", `${difference}: ${advice}`);
    } else this.send(from, { kind: "welcome", text: encodeOwnership(ownership) });
  }

  #refuse(node: NodeId, reason: Reason, text: string): void {
    this.#reportRefusal(node, this.#parts.runtime.nodeId, reason, text);
    this.send(node, { kind: "refused", reason, text });
  }

  /** Handles a refusal of this node. If the node was already admitted, it is only reported. */
  #handleRefusal(by: NodeId, reason: Reason, text: string): void {
    this.#reportRefusal(by, by, reason, text);
    const pending = this.#pending;
    if (pending === undefined || !pending.others.includes(by)) return;
    if (pending.refusedBy.size === 0) pending.refusedMs = this.#parts.runtime.clock.nowMs();
    pending.refusedBy.add(by);
    pending.text = text;
    if (pending.refusedBy.size === pending.others.length) this.#failAdmission(pending);
  }

  /** Reports a refusal, rate-limited per `other`, the node on the other side of the refusal. */
  #reportRefusal(other: NodeId, by: NodeId, reason: Reason, text: string): void {
    const { runtime, onRefused } = this.#parts;
    const atMs = runtime.clock.nowMs();
    if (
      atMs - (this.#lastReportMsByNode.get(other) ?? Number.NEGATIVE_INFINITY) <
      REPORT_INTERVAL_MS
    )
      return;
    if (this.#lastReportMsByNode.size >= REPORTED_NODES_MAX) this.#lastReportMsByNode.clear();
    this.#lastReportMsByNode.set(other, atMs);
    const node = by === runtime.nodeId ? other : runtime.nodeId;
    const message = `${node} was refused by ${by}: ${text}`;
    onRefused({ kind: "refused", atMs, node, by, reason, message });
  }

  #greet(): void {
    const pending = this.#pending;
    if (pending === undefined) return;
    const { runtime, current, keyspaces } = this.#parts;
    const nowMs = runtime.clock.nowMs();
    const waitedMs = nowMs - pending.sinceMs;
    const ring = current()?.ring;
    if (pending.refusedBy.size > 0 && nowMs - pending.refusedMs >= ADMISSION_TIMEOUT_MS) {
      this.#failAdmission(pending);
      return;
    }
    if (ring === undefined && waitedMs >= SEED_TIMEOUT_MS) {
      const seedNames = pending.others.join(", ");
      const text = `no response from the seeds ${seedNames}; start one of them, or use other seeds`;
      this.#end(new ClusterError("CLUSTER_TIMEOUT", text));
      return;
    }
    if (ring !== undefined && pending.refusedBy.size === 0 && waitedMs >= ADMISSION_TIMEOUT_MS) {
      pending.settle?.();
      pending.settle = undefined;
    }
    const text = encodeIntroduction(createIntroduction(runtime.nodeId, ring, keyspaces));
    const { others } = pending;
    for (let i = 0; i < Math.min(GREETINGS_PER_ATTEMPT, others.length); i++) {
      this.send(others[this.#greetings++ % others.length]!, { kind: "greet", text });
    }
    this.#stopGreeting = runtime.timers.after(GREETING_INTERVAL_MS, () => this.#greet());
  }

  #failAdmission({ refusedBy, text, settle }: PendingAdmission): void {
    const message = `the node was refused by ${[...refusedBy].sort().join(", ")}: ${text}`;
    const error = new ClusterError("CLUSTER_REFUSED", message);
    this.#end(error);
    if (settle === undefined) this.#parts.onRejected(error);
  }

  #end(error?: ClusterError): void {
    this.#stopGreeting?.();
    const pending = this.#pending;
    this.#pending = undefined;
    pending?.settle?.(error);
  }
}

const REJOIN_ADVICE =
  "start it with an empty folder and without a ring, with nodes of this cluster as seeds";
const FOUNDING_MISMATCH =
  "it belongs to another cluster with the same name, created " +
  `with a different ring; ${REJOIN_ADVICE}`;

// The introduction of a new node, and the differences for which a cluster refuses it. All nodes
// must agree on the keyspaces and the ring, or they would count quorums differently.
//
// Settings are compared as strings, so that any difference can be quoted in a message.

/** The settings of all keyspaces as strings, by keyspace name and setting name. */
type KeyspaceSettingStrings = Readonly<Record<string, Readonly<Record<string, string>>>>;

export interface Introduction {
  readonly node: NodeId;
  /** Describes how the ring is partitioned; empty while the node has no ring. */
  readonly ring: string;
  readonly keyspaces: KeyspaceSettingStrings;
}

export function createIntroduction(
  node: NodeId,
  ring: Ring | undefined,
  keyspaces: readonly Keyspace[],
): Introduction {
  const texts = keyspaces.map((keyspace) => [keyspace.name, stringifySettings(keyspace)]);
  return { node, ring: describePartitioning(ring), keyspaces: Object.fromEntries(texts) };
}

/** Describes the ring's partitioning scheme, which never changes. */
function describePartitioning(ring: Ring | undefined): string {
  if (ring === undefined) return "";
  if (ring.strategy === "random-tokens") return "random tokens";
  return `${ring.tokens.length} fixed partitions`;
}

function stringifySettings({
  name: _name,
  replicas,
  ...settings
}: Keyspace): Record<string, string> {
  const replicated = Object.entries(replicas).filter(([, count]) => count > 0);
  const texts = Object.entries(settings).map(([name, value]) => [name, String(value)]);
  const byDc = replicated.map(([dc, count]) => `${dc} ${count}`).sort();
  return { replicas: byDc.join(", "), ...Object.fromEntries(texts) };
}

export function encodeIntroduction(introduction: Introduction): string {
  return JSON.stringify(introduction);
}

/** @throws ClusterError CLUSTER_MESSAGE */
export function decodeIntroduction(text: string): Introduction {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw createMessageError(0, "the introduction is not valid JSON");
  }
  const isText = (part: unknown): boolean => typeof part === "string";
  const { node, ring, keyspaces } = (value ?? {}) as Partial<Introduction>;
  const areSettings =
    isObject(keyspaces) &&
    Object.values(keyspaces).every((it) => isObject(it) && Object.values(it).every(isText));
  if (isText(node) && isText(ring) && areSettings) return value as Introduction;
  throw createMessageError(0, "the introduction has missing or invalid fields");
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/**
 * Describes how the keyspaces of a new node differ from ours; undefined if they match. The node may
 * have additional keyspaces, which is how a keyspace is added to a cluster, node by node.
 * @param ignoredSetting a setting that may differ
 */
export function describeKeyspaceDifference(
  theirs: KeyspaceSettingStrings,
  ours: KeyspaceSettingStrings,
  ignoredSetting?: string,
): string | undefined {
  for (const [name, settings] of Object.entries(ours)) {
    const other = Object.hasOwn(theirs, name) ? theirs[name]! : undefined;
    if (other === undefined) return `it has no keyspace ${name}`;
    for (const [setting, value] of Object.entries(settings)) {
      if (other[setting] === value || setting === ignoredSetting) continue;
      return `its keyspace ${name} has ${setting} ${other[setting]}, not ${value}`;
    }
  }
  return undefined;
}
