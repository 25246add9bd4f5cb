// Drives an engine with a workload whose calls may have several keys. This is a subclass, so that
// other workloads execute no instruction for it.
//
// The loops record a call as one operation with its latency. Its other keys are counted here.

import { WriteBatch } from "../../engines/batch.ts";
import type { Engine } from "../../engines/engine.ts";
import { type KeyGroup, type Operation, OperationKind } from "../../workloads/workload.ts";
import type { Recorder } from "./record/recorder.ts";
import { EngineTarget, type TargetOptions } from "./store.ts";
import { Outcome, PENDING, type TargetResult } from "./target.ts";

/** Replaces the contents of `batch` with the writes of a group. */
function fillBatch(batch: WriteBatch, kind: OperationKind, group: KeyGroup): WriteBatch {
  const { count, keys, values } = group;
  batch.clear();
  if (kind === OperationKind.delete) for (let i = 0; i < count; i++) batch.delete(keys[i]!);
  else for (let i = 0; i < count; i++) batch.put(keys[i]!, values[i]!);
  return batch;
}

export class GroupTarget extends EngineTarget {
  readonly #engine: Engine;
  readonly #recorder: Recorder;
  /** An engine copies its arguments, so all clients share it. */
  readonly #batch = new WriteBatch();
  /** The number of keys that the last multi-get has found, by client. */
  readonly #found: Uint32Array;

  constructor(engine: Engine, parts: TargetOptions) {
    super(engine, parts);
    this.finishFromKind = OperationKind.read;
    this.#engine = engine;
    this.#recorder = parts.recorder;
    this.#found = new Uint32Array(parts.clients);
  }

  override start(client: number, operation: Operation): TargetResult {
    const { kind, group } = operation;
    if (group === undefined) return super.start(client, operation);
    try {
      const result =
        kind === OperationKind.read
          ? this.#engine.getMany(group.keys)
          : this.#engine.batch(fillBatch(this.#batch, kind, group));
      if (!(result instanceof Promise)) return this.resume(client, operation, result);
      this.pending = result;
      return PENDING;
    } catch (error) {
      return this.fail(client, operation, error);
    }
  }

  override resume(client: number, operation: Operation, value: unknown): TargetResult {
    const { kind, group } = operation;
    if (group === undefined) return super.resume(client, operation, value);
    if (kind !== OperationKind.read) return Outcome.ok;
    const values = value as readonly (Uint8Array | undefined)[] | undefined;
    let found = 0;
    for (let i = 0; i < group.count; i++) if (values?.[i] !== undefined) found++;
    this.#found[client] = found;
    return found > 0 ? Outcome.ok : Outcome.notFound;
  }

  override finish(
    client: number,
    operation: Operation,
    outcome: Outcome,
    intendedNs: number,
    sentNs: number,
    doneNs: number,
  ): void {
    const { kind, group } = operation;
    if (group === undefined) {
      super.finish(client, operation, outcome, intendedNs, sentNs, doneNs);
      return;
    }
    const isFound = kind === OperationKind.read && outcome === Outcome.ok;
    const absent = isFound ? group.count - this.#found[client]! : 0;
    this.#recorder.addKeys(kind, outcome, group.count - absent - 1);
    this.#recorder.addKeys(kind, Outcome.notFound, absent);
    if (kind !== OperationKind.insert) return;
    for (let i = 0; i < group.count; i++) this.workload.acknowledge(group.keyNumbers[i]!);
  }
}
