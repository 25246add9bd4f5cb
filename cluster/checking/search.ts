// Searches for a linearization of the operations of one object (Wing and Gong, Testing and
// Verifying Concurrent Objects, JPDC 1993; with the memoisation of Lowe, Testing for
// Linearizability, CCPE 2017, section 4).
//
// Steps:
//  1. Invocations and completions that are not yet linearized form a linked list in time order.
//     Operations invoked before the first completion in the list are the candidates for the next
//     position.
//  2. A candidate that is legal, and leads to a new configuration (linearized operations, state),
//     is removed from the list; the search continues from the start of the list.
//  3. If no candidate is left, the search backtracks: it puts the last operation back and tries the
//     next candidate.
//
// Four optimizations do not affect the verdict:
//  a. A legal operation that does not change the state is taken without trying alternatives: any
//  linearization that has it later remains valid when it is moved here.
//  b. Optional operations (those of unknown outcome) are in a separate list, and are tried last;
//  those without an effect in the current state are skipped.
//  c. Of two optional operations with the same effect, the earlier is taken first.
//  d. No write directly follows an optional operation, because that operation's value would never
//  be observed and it could be omitted. Without this rule, every subset of the optional operations
//  would be tried at every dead end. The memo need not distinguish a configuration reached by an
//  optional operation: any configuration that a write leads to from there is also reached from the
//  previous configuration, which is still on the stack.

import { ConfigurationMemo, OperationSet } from "./configurations.ts";
import type { SequentialObject } from "./models.ts";
import type { RecordedOperation } from "./operation.ts";

/** The memory limit for the memo of one search, in 32-bit words: 1 GiB. */
const MEMO_WORDS_MAX = 2 ** 28;
/** The number of operations before a dead end that are reported. */
const TAIL_LENGTH = 6;

/** The end of the longest valid linearization. */
export interface DeadEnd {
  /** The operation that had to come next, but was illegal. */
  readonly blocked: RecordedOperation;
  /** The number of linearized operations, and the last few of them, in order. */
  readonly linearized: number;
  readonly tail: readonly RecordedOperation[];
  /** The state after these operations. */
  readonly state: number;
}

export class LinearizationSearch {
  readonly #machine: SequentialObject;
  readonly #memo = new ConfigurationMemo();
  /**
   * The history position of each list node. With r required and o optional operations, the nodes
   * are invocations (0 to r-1), completions (r to 2r-1) and optional invocations (2r to 2r+o-1).
   */
  readonly #position: Float64Array;
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #head: number;
  readonly #optionalHead: number;
  readonly #required: OperationSet;
  readonly #optional: OperationSet;
  readonly #stack: Int32Array;
  readonly #stackState: Int32Array;
  /**
   * For each stack entry, the history position after which optional operations begin too late to be
   * candidates.
   */
  readonly #stackBound: Float64Array;
  #depth = 0;
  #state: number;
  #linearizedCount = 0;
  #deadEnd: DeadEnd | undefined;

  constructor(machine: SequentialObject) {
    const { operations, required } = machine;
    const total = operations.length;
    this.#machine = machine;
    this.#state = machine.initial;
    this.#head = required + total;
    this.#optionalHead = this.#head + 1;
    this.#position = new Float64Array(this.#head);
    for (let i = 0; i < total; i++) this.#position[this.#getCallNode(i)] = operations[i]!.call;
    for (let i = 0; i < required; i++) this.#position[required + i] = operations[i]!.end;
    this.#next = new Int32Array(this.#head + 2);
    this.#previous = new Int32Array(this.#head + 2);
    const nodes = Array.from({ length: 2 * required }, (_, node) => node);
    this.#link(
      this.#head,
      nodes.sort((a, b) => this.#position[a]! - this.#position[b]!),
    );
    const optionalNodes = Array.from({ length: total - required }, (_, i) => 2 * required + i);
    this.#link(this.#optionalHead, optionalNodes);
    this.#required = new OperationSet(required);
    this.#optional = new OperationSet(total - required);
    this.#stack = new Int32Array(total);
    this.#stackState = new Int32Array(total);
    this.#stackBound = new Float64Array(total);
  }

  /** The number of configurations seen so far. */
  get states(): number {
    return this.#memo.size;
  }

  /** The longest linearization found, after a failed search. */
  get deadEnd(): DeadEnd | undefined {
    return this.#deadEnd;
  }

  /**
   * Returns whether a linearization exists, or undefined if a limit such as `statesMax` is reached.
   */
  run(statesMax: number): boolean | undefined {
    const required = this.#machine.required;
    let node = this.#next[this.#head]!;
    let bound = 0;
    while (this.#linearizedCount < required) {
      if (this.#isOverLimit(statesMax)) return undefined;
      const isOptional = node >= 2 * required;
      if (!isOptional && node >= required) {
        bound = this.#position[node]!;
        node = this.#next[this.#optionalHead]!;
      } else if (isOptional && (node >= this.#head || this.#position[node]! > bound)) {
        this.#recordDeadEnd();
        const resumeNode = this.#backtrack();
        if (resumeNode < 0) return false;
        bound = this.#stackBound[this.#depth]!;
        node = this.#next[resumeNode]!;
      } else if (this.#tryLinearize(node, bound)) {
        node = this.#next[this.#head]!;
      } else node = this.#next[node]!;
    }
    return true;
  }

  #isOverLimit(statesMax: number): boolean {
    return (
      this.#memo.size >= statesMax || this.#memo.words > MEMO_WORDS_MAX || this.#machine.isFull
    );
  }

  /**
   * Linearizes the operation of an invocation node, if it is legal and leads to a new
   * configuration.
   */
  #tryLinearize(node: number, bound: number): boolean {
    const machine = this.#machine;
    const { required } = machine;
    const isOptional = node >= 2 * required;
    const operation = isOptional ? node - required : node;
    const before = this.#state;
    const after = machine.step(operation, before);
    if (after < 0) return false;
    const afterOptional = this.#depth > 0 && this.#stack[this.#depth - 1]! >= required;
    if (afterOptional && machine.isWrite(operation)) return false;
    if (isOptional) {
      const equivalent = machine.previousEquivalent[operation]!;
      if (after === before || (equivalent >= 0 && !this.#optional.has(equivalent - required)))
        return false;
      this.#optional.add(operation - required);
    } else this.#required.add(operation);
    if (!this.#memo.add(this.#required, this.#optional, after)) {
      if (isOptional) this.#optional.remove(operation - required);
      else this.#required.remove(operation);
      return false;
    }
    this.#stack[this.#depth] = operation;
    this.#stackState[this.#depth] = before;
    this.#stackBound[this.#depth] = bound;
    this.#depth++;
    this.#state = after;
    this.#unlink(node);
    if (isOptional) return true;
    this.#unlink(required + node);
    this.#linearizedCount++;
    return true;
  }

  /** Undoes operations until it reaches one with an alternative; returns that node, or -1. */
  #backtrack(): number {
    const { required } = this.#machine;
    while (this.#depth > 0) {
      const operation = this.#stack[--this.#depth]!;
      this.#state = this.#stackState[this.#depth]!;
      if (operation >= required) {
        this.#optional.remove(operation - required);
        this.#relink(this.#getCallNode(operation));
        return this.#getCallNode(operation);
      }
      this.#required.remove(operation);
      this.#relink(required + operation);
      this.#relink(operation);
      this.#linearizedCount--;
      if (!this.#machine.isPure(operation)) return operation;
    }
    return -1;
  }

  #recordDeadEnd(): void {
    const best = this.#deadEnd?.linearized ?? -1;
    if (this.#linearizedCount <= best) return;
    const { operations, required } = this.#machine;
    let node = this.#next[this.#head]!;
    while (node < required) node = this.#next[node]!;
    const tail = this.#stack.subarray(Math.max(0, this.#depth - TAIL_LENGTH), this.#depth);
    this.#deadEnd = {
      blocked: operations[node - required]!,
      linearized: this.#linearizedCount,
      tail: Array.from(tail, (operation) => operations[operation]!),
      state: this.#state,
    };
  }

  /** Returns the list node of an operation's invocation. */
  #getCallNode(operation: number): number {
    const { required } = this.#machine;
    return operation < required ? operation : operation + required;
  }

  #link(head: number, nodes: readonly number[]): void {
    let last = head;
    for (const node of nodes) {
      this.#next[last] = node;
      this.#previous[node] = last;
      last = node;
    }
    this.#next[last] = head;
    this.#previous[head] = last;
  }

  #unlink(node: number): void {
    const next = this.#next[node]!;
    const previous = this.#previous[node]!;
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  /** Reverts the most recent unlink that has not been reverted yet. */
  #relink(node: number): void {
    this.#next[this.#previous[node]!] = node;
    this.#previous[this.#next[node]!] = node;
  }
}
