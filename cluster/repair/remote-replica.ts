// Sends repair requests about a partition to another node, over a network that may drop, duplicate,
// delay and reorder messages.
//
// Steps of a request:
//  1. Wait until the byte budget admits the request.
//  2. Send it with a new request number, and resend it every second until a reply arrives, up to
//     ATTEMPTS_MAX times in all.
//  3. Accept the first reply, and charge its bytes to the budget. If the reply is `busy`, wait and
//     return to step 1.
//
// Invariants:
//  I1. A reply is accepted only from the node that the request was sent to, and only while the
//      request is pending.
//  I2. Versions are never sent more than `dataMs` after they were read. After that their key may
//      have been deleted and its tombstone removed (reaper.ts).

import type { NodeId, Runtime } from "../runtime.ts";
import {
  type ComparisonCounts,
  type ComparisonReport,
  type EndReason,
  zeroCounts,
} from "./events.ts";
import type { HashTree } from "./hash-trees.ts";
import type { Partition } from "./key-index.ts";
import type { LocalReplica } from "./local-replica.ts";
import { type ByteBudget, pause } from "./pacing.ts";
import {
  type AnswerTo,
  encodeRepairMessage,
  type PlanId,
  type RepairQuestion,
  type RepairQuestionKind,
  type RepairReply,
  type Wholeness,
} from "./repair-messages.ts";

const REPEAT_MS = 1000;
const ASKS_MAX = 5;
/** A request is abandoned after this many `busy` replies. */
const BUSY_MAX = 100;
const BUSY_WAIT_MAX_MS = 10_000;
const NUMBER_BOUND = 2 ** 40;

/** Thrown when a request gets no reply, or a reply that ends the comparison. */
export class EndedError extends Error {
  readonly reason: EndReason;

  constructor(reason: EndReason) {
    super(`the comparison ended: ${reason}`);
    this.name = "EndedError";
    this.reason = reason;
  }
}

/** The fields of a request, excluding the header that all requests share. */
type Asked<Kind extends RepairQuestionKind> = Omit<
  RepairQuestion<Kind>,
  "kind" | "number" | "plan" | "partition"
>;

/** The replica of a partition on another node, with counters for the requests sent to it. */
export class RemoteReplica {
  readonly local: LocalReplica;
  readonly node: NodeId;
  readonly partition: Partition;
  readonly counts: ComparisonCounts = zeroCounts();
  readonly #questions: Questions;
  /** The ring epoch and replication rule when the comparison began. Every request carries them. */
  readonly #plan: PlanId;
  readonly #startMs: number;
  #wholeness: Wholeness | undefined;

  constructor(local: LocalReplica, questions: Questions, node: NodeId, partition: Partition) {
    this.local = local;
    this.node = node;
    this.partition = partition;
    this.#questions = questions;
    this.#plan = local.plan();
    this.#startMs = local.runtime.clock.nowMs();
  }

  /** Sends a request and returns the response. Throws EndedError if there is no response. */
  async ask<Kind extends RepairQuestionKind>(
    kind: Kind,
    asked: Asked<Kind>,
  ): Promise<AnswerTo<Kind>> {
    const number = this.#questions.nextNumber();
    const head = { kind, number, plan: this.#plan, partition: this.partition };
    const question = { ...head, ...asked } as unknown as RepairQuestion;
    const { answer, bytes } = await this.#questions.ask(this.node, question);
    if (kind === "sums" || kind === "list" || kind === "look") this.counts.treeBytes += bytes;
    else this.counts.dataBytes += bytes;
    if (answer.kind === "sumsAnswer") this.#wholeness = answer.wholeness;
    return answer as AnswerTo<Kind>;
  }

  /**
   * Returns this node's hash tree. Throws EndedError if it is not ready or has under `level`
   * levels.
   */
  ownTree(level = 0): HashTree {
    const { index } = this.local;
    const tree = index.isReady ? index.treeOf(this.partition) : undefined;
    if (tree === undefined || tree.level < level) throw new EndedError("not-ready");
    return tree;
  }

  report(end: EndReason): ComparisonReport {
    const { runtime, keyspace } = this.local;
    return {
      keyspace,
      peer: this.node,
      partition: this.partition,
      end,
      ...this.counts,
      theirs: this.#wholeness,
      durationMs: runtime.clock.nowMs() - this.#startMs,
    };
  }
}

interface QuestionsParts {
  readonly runtime: Runtime;
  readonly budget: ByteBudget;
  readonly send: (to: NodeId, payload: Uint8Array) => void;
  /** The maximum time from reading versions to sending them (I2). */
  readonly dataMs: number;
}

interface OpenQuestion {
  readonly to: NodeId;
  readonly payload: Uint8Array;
  readonly settle: (reply: RepairReply | undefined) => void;
  readonly untilMs: number;
  asks: number;
  bytes: number;
  cancelTimer: () => void;
}

/** Tracks this node's pending repair requests for one keyspace. */
export class Questions {
  readonly #parts: QuestionsParts;
  readonly #open = new Map<number, OpenQuestion>();
  #number: number;
  #isStopped = false;

  constructor(parts: QuestionsParts) {
    this.#parts = parts;
    this.#number = parts.runtime.random.split("dialogue").nextBelow(NUMBER_BOUND);
  }

  nextNumber(): number {
    return ++this.#number;
  }

  /** Returns the response and the total bytes sent and received. Throws EndedError. */
  async ask(
    to: NodeId,
    question: RepairQuestion,
  ): Promise<{ readonly answer: AnswerTo; readonly bytes: number }> {
    const { runtime, budget, dataMs } = this.#parts;
    const payload = encodeRepairMessage(question);
    const isData = question.kind === "push";
    const untilMs = isData ? runtime.clock.nowMs() + dataMs : Number.POSITIVE_INFINITY;
    let bytes = 0;
    for (let tries = 0; tries < BUSY_MAX; tries++) {
      await budget.take(payload.length);
      if (this.#isStopped) throw new EndedError("stopped");
      const asked = await this.#send(to, question.number, payload, untilMs);
      const { reply } = asked;
      bytes += asked.bytes;
      if (reply === undefined) throw new EndedError(this.#isStopped ? "stopped" : "timeout");
      if (reply.kind === "refused") throw new EndedError(reply.reason);
      if (reply.kind !== "busy") {
        if (reply.kind !== `${question.kind}Answer`) throw new EndedError("failed");
        return { answer: reply, bytes };
      }
      await pause(runtime, Math.min(reply.waitMs, BUSY_WAIT_MAX_MS));
    }
    throw new EndedError("timeout");
  }

  /** @param bytes the encoded size of the reply */
  receive(from: NodeId, reply: RepairReply, bytes: number): void {
    const open = this.#open.get(reply.number);
    if (open === undefined || open.to !== from) return;
    open.bytes += bytes;
    this.#parts.budget.charge(bytes);
    this.#close(reply.number, open, reply);
  }

  stop(): void {
    this.#isStopped = true;
    for (const [number, open] of [...this.#open]) this.#close(number, open, undefined);
  }

  #send(
    to: NodeId,
    number: number,
    payload: Uint8Array,
    untilMs: number,
  ): Promise<{ readonly reply: RepairReply | undefined; readonly bytes: number }> {
    return new Promise((resolve) => {
      const open: OpenQuestion = {
        to,
        payload,
        untilMs,
        asks: 0,
        bytes: 0,
        cancelTimer: () => {},
        settle: (reply) => resolve({ reply, bytes: open.bytes }),
      };
      this.#open.set(number, open);
      this.#sendAgain(number, open);
    });
  }

  #sendAgain(number: number, open: OpenQuestion): void {
    const { runtime, budget, send } = this.#parts;
    if (open.asks === ASKS_MAX || runtime.clock.nowMs() > open.untilMs) {
      this.#close(number, open, undefined);
      return;
    }
    // The bytes of the first attempt have already been taken from the budget.
    if (open.asks++ > 0) budget.charge(open.payload.length);
    open.bytes += open.payload.length;
    send(open.to, open.payload);
    open.cancelTimer = runtime.timers.after(REPEAT_MS, () => this.#sendAgain(number, open));
  }

  #close(number: number, open: OpenQuestion, reply: RepairReply | undefined): void {
    this.#open.delete(number);
    open.cancelTimer();
    open.settle(reply);
  }
}
