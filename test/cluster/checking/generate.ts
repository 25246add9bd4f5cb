// Generates histories with known verdicts. A correct history is linearizable by construction: each
// operation takes effect at a random point between its invocation and its completion. A faulty
// history has one injected fault that no order of its operations can explain, because every written
// value is unique.

import type { HistoryEvent } from "../../../cluster/checking/history.ts";
import type { RandomStream } from "../../../cluster/runtime.ts";

interface PendingOperation {
  readonly process: number;
  readonly f: "get" | "put" | "cas";
  readonly key: string;
  readonly value: string | [string | null, string] | undefined;
  result: string | null | undefined;
  matched: boolean;
  isDone: boolean;
}

export interface GeneratorOptions {
  readonly operations: number;
  readonly processes: number;
  readonly keys: number;
  readonly withCas: boolean;
}

export function generateLinearizableHistory(random: RandomStream, options: GeneratorOptions) {
  const events: HistoryEvent[] = [];
  const store = new Map<string, string>();
  const running: (PendingOperation | undefined)[] = Array.from({ length: options.processes });
  let nextProcess = options.processes;
  const processBySlot = running.map((_, i) => i);
  const indeterminate: PendingOperation[] = [];
  let startedCount = 0;

  const emit = (operation: PendingOperation, type: HistoryEvent["type"]) => {
    const { process, f, key, value, result } = operation;
    const isRead = f === "get" && type === "ok";
    const valueField = isRead ? { value: result! } : value === undefined ? {} : { value };
    events.push({
      index: events.length,
      time: events.length,
      process,
      type,
      f,
      key,
      ...valueField,
    });
  };
  const takeEffect = (operation: PendingOperation) => {
    operation.isDone = true;
    const now = store.get(operation.key) ?? null;
    operation.result = now;
    if (operation.f === "put") store.set(operation.key, operation.value as string);
    if (operation.f !== "cas") return;
    const [expected, next] = operation.value as [string | null, string];
    operation.matched = expected === now;
    if (operation.matched) store.set(operation.key, next);
  };
  const begin = (slot: number) => {
    const key = `k${random.nextBelow(options.keys)}`;
    const kind = random.nextBelow(options.withCas ? 4 : 3);
    const uniqueValue = `v${startedCount++}`;
    const f = kind < 1 ? "put" : kind < 3 ? "get" : "cas";
    // The cas expects the current value, which often still matches when it takes effect.
    const cas: [string | null, string] = [store.get(key) ?? null, uniqueValue];
    const value = f === "put" ? uniqueValue : f === "cas" ? cas : undefined;
    const process = processBySlot[slot]!;
    const rest = { result: undefined, matched: true, isDone: false };
    const operation: PendingOperation = { process, f, key, value, ...rest };
    running[slot] = operation;
    emit(operation, "invoke");
  };

  while (startedCount < options.operations || running.some((pending) => pending !== undefined)) {
    const slot = random.nextBelow(options.processes);
    const operation = running[slot];
    const delayed = indeterminate[random.nextBelow(indeterminate.length + 1)];
    if (delayed !== undefined && !delayed.isDone && random.nextBelow(8) === 0) takeEffect(delayed);
    if (operation === undefined) {
      if (startedCount < options.operations) begin(slot);
    } else if (random.nextBelow(25) === 0) {
      emit(operation, "info");
      indeterminate.push(operation);
      processBySlot[slot] = nextProcess++;
      running[slot] = undefined;
    } else if (!operation.isDone) {
      takeEffect(operation);
    } else {
      // A cas that found a different value changed nothing, so this format records it as failed.
      emit(operation, operation.matched ? "ok" : "fail");
      running[slot] = undefined;
    }
  }
  return events;
}

interface CompletedOperation {
  readonly call: number;
  readonly end: number;
  readonly event: HistoryEvent;
}

export type HistoryFault = "stale read" | "read of the future" | "dropped write";

/**
 * Returns the history with one injected fault, or undefined if it has no suitable operations:
 *  - stale read: a read returns a value that was overwritten by a later write, which completed
 *    before the read began;
 *  - read of the future: a read returns the value of a write that began after the read completed;
 *  - dropped write: after all other operations, a write is acknowledged but a later read misses it.
 */
export function injectHistoryFault(
  events: readonly HistoryEvent[],
  fault: HistoryFault,
  random: RandomStream,
): HistoryEvent[] | undefined {
  const done = listCompletedOperations(events);
  const writes = done.filter(({ event }) => event.f !== "get");
  const reads = done.filter(({ event }) => event.f === "get");
  if (fault === "dropped write") {
    const old = pick(writes, random);
    return old && dropWrite(events, old.event);
  }
  const candidates: [CompletedOperation, CompletedOperation][] = [];
  for (const read of reads) {
    for (const source of writes.filter(({ event }) => event.key === read.event.key)) {
      const isFuture = source.call > read.end;
      const isOverwritten = writes.some((middle) => {
        const { key } = middle.event;
        return key === read.event.key && source.end < middle.call && middle.end < read.call;
      });
      if (fault === "stale read" ? isOverwritten : isFuture) candidates.push([read, source]);
    }
  }
  const found = pick(candidates, random);
  if (found === undefined) return undefined;
  const [read, source] = found;
  return events.map((event, position) => {
    return position === read.end ? { ...event, value: getWrittenValue(source.event) } : event;
  });
}

function pick<T>(items: readonly T[], random: RandomStream): T | undefined {
  return items[random.nextBelow(items.length + 1) % Math.max(1, items.length)];
}

function getWrittenValue({ value }: HistoryEvent): string {
  return typeof value === "string" ? value : value![1]!;
}

function listCompletedOperations(events: readonly HistoryEvent[]): CompletedOperation[] {
  const open = new Map<number, number>();
  const done: CompletedOperation[] = [];
  for (const [end, event] of events.entries()) {
    if (event.type === "invoke") open.set(event.process, end);
    else if (event.type === "ok") done.push({ call: open.get(event.process)!, end, event });
  }
  return done;
}

/** Appends an acknowledged write, followed by a read that returns the value that `old` wrote. */
function dropWrite(events: readonly HistoryEvent[], old: HistoryEvent): HistoryEvent[] {
  const process = 1 + Math.max(...events.map((event) => event.process));
  const common = { index: 0, time: events.length, process, key: old.key };
  return [
    ...events,
    { ...common, type: "invoke", f: "put", value: "dropped" },
    { ...common, type: "ok", f: "put", value: "dropped" },
    { ...common, type: "invoke", f: "get" },
    { ...common, type: "ok", f: "get", value: getWrittenValue(old) },
  ];
}
