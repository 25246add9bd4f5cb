// Responds to other nodes' repair requests about a partition (repair-messages.ts). It keeps no
// state between requests.
//
// Invariants:
//  I1. A request is served only if its sender has the same ring and replication rule, and only
//      while the index is ready. Otherwise keys would appear to be missing here.
//  I2. A response covers all requested offsets up to the `end` that it states.

import { EngineError } from "../../engines/errors.ts";
import { positionOf } from "../ring/ring.ts";
import type { NodeId } from "../runtime.ts";
import { VersioningError } from "../versioning/errors.ts";
import type { Span } from "./key-index.ts";
import { type LocalReplica, mergeAll } from "./local-replica.ts";
import type { ByteBudget } from "./pacing.ts";
import {
  encodeRepairMessage,
  type FoundVersions,
  HASHES_MAX,
  type RepairReply,
  type RepairRequest,
} from "./repair-messages.ts";

/** The size limit for the keys and versions in a response. Only a single key may exceed it. */
const RESPONSE_BYTES_MAX = 128 * 1024;
/** Half the limit of a message, because all keys at one offset must go into the same response. */
const RESPONSE_HASHES_MAX = HASHES_MAX / 2;
/** If the budget needs longer than this to repay its debt, requests get a `busy` reply. */
const DEBT_MAX_MS = 100;

interface ResponderDeps {
  readonly local: LocalReplica;
  readonly budget: ByteBudget;
  readonly send: (to: NodeId, payload: Uint8Array) => void;
  /** Supervises background work: an error in it stops the node. */
  readonly watch: (work: Promise<unknown>) => void;
}

export class Responder {
  readonly #deps: ResponderDeps;

  constructor(deps: ResponderDeps) {
    this.#deps = deps;
  }

  /** @param bytes the encoded size of the request */
  receive(from: NodeId, request: RepairRequest, bytes: number): void {
    const { budget, watch } = this.#deps;
    const { number } = request;
    // The request's own bytes are charged only after this check. Otherwise a request larger than
    // the allowed debt would never be served.
    const { debtMs } = budget;
    if (debtMs > DEBT_MAX_MS) {
      this.#send(from, { kind: "busy", number, waitMs: Math.ceil(debtMs) });
      return;
    }
    budget.charge(bytes);
    const reason = this.#findRefusalReason(request);
    // An empty list signals that the sender is a founder: an initial node of a new cluster.
    const isFounder = request.kind === "sums" && request.nodes.length === 0;
    if (isFounder && reason === undefined) this.#deps.local.onFounder?.(from);
    if (reason !== undefined) this.#send(from, { kind: "refused", number, reason });
    else watch(this.#respond(request).then((reply) => this.#send(from, reply)));
  }

  #send(to: NodeId, reply: RepairReply): void {
    const { budget, send } = this.#deps;
    const payload = encodeRepairMessage(reply);
    budget.charge(payload.length);
    send(to, payload);
  }

  /**
   * Returns the reason for refusing the request, or undefined if it can be served (I1). The
   * request's `plan` identifies the sender's ring and replication rule.
   */
  #findRefusalReason({ plan, partition }: RepairRequest): "other-plan" | "not-ready" | undefined {
    const { index, getPlanId } = this.#deps.local;
    const { epoch, rule } = getPlanId();
    if (plan.epoch !== epoch || plan.rule !== rule) return "other-plan";
    if (!index.hasPartition(partition)) return "other-plan";
    if (!index.isReady || index.treeOf(partition) === undefined) return "not-ready";
    return undefined;
  }

  async #respond(request: RepairRequest): Promise<RepairReply> {
    try {
      switch (request.kind) {
        case "sums":
          return this.#handleSums(request);
        case "list":
          return await this.#handleList(request);
        case "look":
          return await this.#handleKeyLookup(request);
        case "fetch":
          return await this.#handleFetch(request);
        case "push":
          return await this.#handlePush(request);
        case "page":
          return await this.#handlePage(request);
        case "survey":
        case "drop":
          return await this.#handleSurveyOrDrop(request);
      }
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      return { kind: "refused", number: request.number, reason: "failed" };
    }
  }

  #handleSums({ number, partition, level, nodes }: RepairRequest<"sums">): RepairReply {
    const tree = this.#deps.local.index.treeOf(partition)!;
    if (level > tree.level) return { kind: "refused", number, reason: "not-ready" };
    const sums = nodes.map((node) => tree.sumOf(level, node));
    // The state "whole" means that the replica has all its data.
    const completeness = this.#deps.local.getCompleteness?.() ?? "whole";
    return { kind: "sumsAnswer", number, level: tree.level, keys: tree.keys, completeness, sums };
  }

  async #handleList({ number, partition, spans }: RepairRequest<"list">): Promise<RepairReply> {
    const { index } = this.#deps.local;
    const listed = await index.list(partition, spans, { entriesMax: RESPONSE_HASHES_MAX });
    return { kind: "listAnswer", number, ...listed };
  }

  async #handleKeyLookup({
    number,
    partition,
    offsets,
  }: RepairRequest<"look">): Promise<RepairReply> {
    const spans = offsets.map((offset) => ({ start: offset, end: offset + 1 }));
    const listed = await this.#deps.local.index.list(partition, spans, KEY_LIST_LIMITS);
    return { kind: "lookAnswer", number, ...listed };
  }

  async #handleFetch({ number, partition, keys }: RepairRequest<"fetch">): Promise<RepairReply> {
    const found: FoundVersions[] = [];
    let bytes = 0;
    for (const key of keys) {
      if (bytes >= RESPONSE_BYTES_MAX) break;
      const versions = partition.has(positionOf(key)) ? await this.#read(key) : "absent";
      found.push(versions);
      bytes += getFoundBytes(versions);
    }
    return { kind: "fetchAnswer", number, found };
  }

  async #handlePush({ number, partition, entries }: RepairRequest<"push">): Promise<RepairReply> {
    const inPartition = entries.filter(({ key }) => partition.has(positionOf(key)));
    const failed = await mergeAll(this.#deps.local, inPartition);
    return { kind: "pushAnswer", number, failed: failed + entries.length - inPartition.length };
  }

  async #handlePage({ number, partition, start }: RepairRequest<"page">): Promise<RepairReply> {
    const spans: Span[] = [{ start, end: partition.size }];
    const listed = await this.#deps.local.index.list(partition, spans, KEY_LIST_LIMITS);
    const entries: { key: Uint8Array; found: FoundVersions }[] = [];
    let bytes = 0;
    let last = start;
    for (const { offset, key } of listed.entries) {
      if (bytes >= RESPONSE_BYTES_MAX && offset !== last) {
        return { kind: "pageAnswer", number, end: offset, entries };
      }
      last = offset;
      const found = await this.#read(key);
      entries.push({ key, found });
      bytes += key.length + getFoundBytes(found);
    }
    return { kind: "pageAnswer", number, end: listed.end, entries };
  }

  /** Confirms tombstones (`survey`) or removes them (`drop`), for their garbage collection. */
  async #handleSurveyOrDrop(request: RepairRequest<"survey" | "drop">): Promise<RepairReply> {
    const { witness, getCompleteness: completeness } = this.#deps.local;
    const { number } = request;
    // A corrupt store on this node may still yield a version that is older than the delete.
    if (witness === undefined || completeness?.() === "rebuilding") {
      return { kind: "refused", number, reason: "not-ready" };
    }
    if (request.kind === "survey") {
      return { kind: "surveyAnswer", number, ...(await witness.survey(request)) };
    }
    return { kind: "dropAnswer", number, failed: await witness.drop(request.tombstones) };
  }

  async #read(key: Uint8Array): Promise<FoundVersions> {
    try {
      return (await this.#deps.local.store.read(key)) ?? "absent";
    } catch (error) {
      if (!(error instanceof EngineError) && !(error instanceof VersioningError)) throw error;
      return "unreadable";
    }
  }
}

const KEY_LIST_LIMITS = { entriesMax: RESPONSE_HASHES_MAX, bytesMax: RESPONSE_BYTES_MAX };

function getFoundBytes(found: FoundVersions): number {
  return typeof found === "string" ? 0 : found.length;
}
