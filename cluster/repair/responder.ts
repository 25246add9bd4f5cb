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
  type RepairQuestion,
  type RepairReply,
} from "./repair-messages.ts";

/** The size limit for the keys and versions in a response. Only a single key may exceed it. */
const ANSWER_BYTES = 128 * 1024;
/** Half the limit of a message, because all keys at one offset must go into the same response. */
const ANSWER_HASHES = HASHES_MAX / 2;
/** If the budget needs longer than this to repay its debt, requests get a `busy` reply. */
const DEBT_MAX_MS = 100;

interface ResponderParts {
  readonly local: LocalReplica;
  readonly budget: ByteBudget;
  readonly send: (to: NodeId, payload: Uint8Array) => void;
  /** Supervises background work: an error in it stops the node. */
  readonly watch: (work: Promise<unknown>) => void;
}

export class Responder {
  readonly #parts: ResponderParts;

  constructor(parts: ResponderParts) {
    this.#parts = parts;
  }

  /** @param bytes the encoded size of the request */
  receive(from: NodeId, question: RepairQuestion, bytes: number): void {
    const { budget, watch } = this.#parts;
    const { number } = question;
    // The request's own bytes are charged only after this check. Otherwise a request larger than
    // the allowed debt would never be served.
    const { debtMs } = budget;
    if (debtMs > DEBT_MAX_MS) {
      this.#send(from, { kind: "busy", number, waitMs: Math.ceil(debtMs) });
      return;
    }
    budget.charge(bytes);
    const reason = this.#whyRefused(question);
    const isFounder = question.kind === "sums" && question.nodes.length === 0;
    if (isFounder && reason === undefined) this.#parts.local.onFounder?.(from);
    if (reason !== undefined) this.#send(from, { kind: "refused", number, reason });
    else watch(this.#answer(question).then((reply) => this.#send(from, reply)));
  }

  #send(to: NodeId, reply: RepairReply): void {
    const { budget, send } = this.#parts;
    const payload = encodeRepairMessage(reply);
    budget.charge(payload.length);
    send(to, payload);
  }

  /** Returns the reason for refusing the request, or undefined if it can be served (I1). */
  #whyRefused({ plan, partition }: RepairQuestion): "other-plan" | "not-ready" | undefined {
    const { index, plan: planOf } = this.#parts.local;
    const { epoch, rule } = planOf();
    if (plan.epoch !== epoch || plan.rule !== rule) return "other-plan";
    if (!index.hasPartition(partition)) return "other-plan";
    if (!index.isReady || index.treeOf(partition) === undefined) return "not-ready";
    return undefined;
  }

  async #answer(question: RepairQuestion): Promise<RepairReply> {
    try {
      switch (question.kind) {
        case "sums":
          return this.#sums(question);
        case "list":
          return await this.#list(question);
        case "look":
          return await this.#look(question);
        case "fetch":
          return await this.#fetch(question);
        case "push":
          return await this.#push(question);
        case "page":
          return await this.#page(question);
        case "survey":
        case "drop":
          return await this.#reap(question);
      }
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      return { kind: "refused", number: question.number, reason: "failed" };
    }
  }

  #sums({ number, partition, level, nodes }: RepairQuestion<"sums">): RepairReply {
    const tree = this.#parts.local.index.treeOf(partition)!;
    if (level > tree.level) return { kind: "refused", number, reason: "not-ready" };
    const sums = nodes.map((node) => tree.sumOf(level, node));
    const wholeness = this.#parts.local.wholeness?.() ?? "whole";
    return { kind: "sumsAnswer", number, level: tree.level, keys: tree.keys, wholeness, sums };
  }

  async #list({ number, partition, spans }: RepairQuestion<"list">): Promise<RepairReply> {
    const { index } = this.#parts.local;
    const listed = await index.list(partition, spans, { entriesMax: ANSWER_HASHES });
    return { kind: "listAnswer", number, ...listed };
  }

  async #look({ number, partition, offsets }: RepairQuestion<"look">): Promise<RepairReply> {
    const spans = offsets.map((offset) => ({ start: offset, end: offset + 1 }));
    const listed = await this.#parts.local.index.list(partition, spans, KEYS_LIMITS);
    return { kind: "lookAnswer", number, ...listed };
  }

  async #fetch({ number, partition, keys }: RepairQuestion<"fetch">): Promise<RepairReply> {
    const found: FoundVersions[] = [];
    let bytes = 0;
    for (const key of keys) {
      if (bytes >= ANSWER_BYTES) break;
      const it = partition.has(positionOf(key)) ? await this.#read(key) : "absent";
      found.push(it);
      bytes += bytesOf(it);
    }
    return { kind: "fetchAnswer", number, found };
  }

  async #push({ number, partition, entries }: RepairQuestion<"push">): Promise<RepairReply> {
    const own = entries.filter(({ key }) => partition.has(positionOf(key)));
    const failed = await mergeAll(this.#parts.local, own);
    return { kind: "pushAnswer", number, failed: failed + entries.length - own.length };
  }

  async #page({ number, partition, start }: RepairQuestion<"page">): Promise<RepairReply> {
    const spans: Span[] = [{ start, end: partition.size }];
    const listed = await this.#parts.local.index.list(partition, spans, KEYS_LIMITS);
    const entries: { key: Uint8Array; found: FoundVersions }[] = [];
    let bytes = 0;
    let last = start;
    for (const { offset, key } of listed.entries) {
      if (bytes >= ANSWER_BYTES && offset !== last) {
        return { kind: "pageAnswer", number, end: offset, entries };
      }
      last = offset;
      const found = await this.#read(key);
      entries.push({ key, found });
      bytes += key.length + bytesOf(found);
    }
    return { kind: "pageAnswer", number, end: listed.end, entries };
  }

  async #reap(question: RepairQuestion<"survey" | "drop">): Promise<RepairReply> {
    const { witness, wholeness } = this.#parts.local;
    const { number } = question;
    // A corrupt store on this node may still yield a version that is older than the delete.
    if (witness === undefined || wholeness?.() === "rebuilding") {
      return { kind: "refused", number, reason: "not-ready" };
    }
    if (question.kind === "survey") {
      return { kind: "surveyAnswer", number, ...(await witness.survey(question)) };
    }
    return { kind: "dropAnswer", number, failed: await witness.drop(question.tombstones) };
  }

  async #read(key: Uint8Array): Promise<FoundVersions> {
    try {
      return (await this.#parts.local.store.read(key)) ?? "absent";
    } catch (error) {
      if (!(error instanceof EngineError) && !(error instanceof VersioningError)) throw error;
      return "unreadable";
    }
  }
}

const KEYS_LIMITS = { entriesMax: ANSWER_HASHES, bytesMax: ANSWER_BYTES };

function bytesOf(found: FoundVersions): number {
  return typeof found === "string" ? 0 : found.length;
}
