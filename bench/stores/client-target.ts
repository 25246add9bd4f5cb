// Sends the operations of a workload to a store through a client connection.
//
// A record is stored as a single value that contains all its fields, as in store.ts. In stores that
// keep siblings, updates, read-modify-writes and deletes always read first and write with the
// context of that read, since a write without a context would create a sibling. In other stores, a
// complete record is written without a read. In a linearizable keyspace, a write that depends on a
// read is a compare-and-set, which is repeated with a new read until it succeeds.
//
// If a read returns siblings, the bytewise greatest is used as the value, so that all readers of
// the same siblings agree. Such reads are counted. The next write with their context resolves the
// siblings.

import { type Operation, OperationKind } from "../../workloads/workload.ts";
import { selectForClient } from "../measure/loops/centres.ts";
import { OperationStep, StoreTarget, type TargetOptions } from "../measure/store.ts";
import type { Found, StoreClient } from "../measure/store-client.ts";
import { isMultiStep, Outcome, PENDING, type TargetResult } from "../measure/target.ts";
import { getStoreFeatures } from "../measure/workload-requirements.ts";
import { type VersionedWrite, withoutStamp } from "../staleness/key-writes.ts";
import type { StalenessOracle } from "../staleness/oracle.ts";
import { isTransientStoreError, STORE_ERRORS, StoreError } from "../system/store-error.ts";

/**
 * Time limit for retrying a compare-and-set. Without it, an update whose reads stay stale would
 * retry forever.
 */
const CAS_RETRY_SECONDS_MAX = 10;

export interface ClientTargetOptions {
  /** One for each data centre with clients (`listClientCentres`). */
  readonly clients: readonly StoreClient[];
  /** The names of those data centres. Default: there is only one. */
  readonly centres?: readonly string[];
  /** See `StoreClient`. */
  readonly isLinearizable?: boolean;
  /** Whether the store runs in other processes. */
  readonly isElsewhere?: boolean;
  /** Errors of the nodes' background work; the first one ends the run. */
  readonly failures?: readonly unknown[];
  /** Shared by all targets of the store. */
  readonly userBytes: UserBytes;
  /** Observes all reads and writes of single keys, and detects stale reads. */
  readonly oracle?: StalenessOracle | undefined;
  /** Shared by all targets of the store. By default, no write has been acknowledged yet. */
  readonly acknowledged?: AcknowledgedWrites;
}

/** Whether the store has acknowledged any write. */
export interface AcknowledgedWrites {
  hasAny: boolean;
}

/** Bytes of keys and values as users see them, independent of the number of replicas. */
export interface UserBytes {
  /** Bytes of all writes; a delete counts its key. */
  written: number;
  /** Bytes of all records that were found. */
  read: number;
}

export function countRead(bytes: UserBytes, key: Uint8Array, values: readonly Uint8Array[]): void {
  if (values.length === 0) return;
  bytes.read += key.length;
  for (const value of values) bytes.read += value.length;
}

export class ClientTarget extends StoreTarget {
  readonly isElsewhere: boolean;
  readonly #clients: readonly StoreClient[];
  /** Whether writes must carry the context of a read. */
  readonly #needsContext: boolean;
  readonly #comparesAndSets: boolean;
  readonly #failures: readonly unknown[];
  readonly #userBytes: UserBytes;
  readonly #oracle: StalenessOracle | undefined;
  readonly #recorder: TargetOptions["recorder"];
  readonly #acknowledged: AcknowledgedWrites;
  readonly #failuresByCode = new Map<string, number>();
  /** When the operation of each client began. */
  readonly #startNs: Float64Array;
  /** When the write of each client's operation began, if a read came first. */
  readonly #writeNs: Float64Array;
  #readsWithSiblings = 0;
  #siblingsMax = 1;
  #retried = 0;
  #casConflicts = 0;

  constructor(parts: TargetOptions, given: ClientTargetOptions) {
    super(parts, true, getStoreFeatures(given.clients[0]!));
    this.isElsewhere = given.isElsewhere ?? false;
    this.#clients = given.clients;
    this.#needsContext = given.clients[0]!.wantsContext;
    this.#comparesAndSets = this.requirements.comparesAndSets || given.isLinearizable === true;
    this.#failures = given.failures ?? [];
    this.#userBytes = given.userBytes;
    this.#oracle = given.oracle;
    this.#recorder = parts.recorder;
    this.#acknowledged = given.acknowledged ?? { hasAny: false };
    this.#startNs = new Float64Array(parts.clients);
    this.#writeNs = new Float64Array(parts.clients);
    this.finishFromKind = OperationKind.read;
  }

  start(client: number, operation: Operation): TargetResult {
    if (this.#failures.length > 0) return this.fail(client, operation, this.#failures[0]);
    if (this.#comparesAndSets) this.#startNs[client] = this.clock.now();
    switch (operation.kind) {
      case OperationKind.read:
        this.#read(client, operation);
        return PENDING;
      case OperationKind.insert:
        return this.#write(client, operation, operation.value);
      case OperationKind.update:
        if (operation.field >= 0)
          return this.#readFirst(client, operation, OperationStep.readToMerge);
        if (this.#needsContext)
          return this.#readFirst(client, operation, OperationStep.readToWrite);
        return this.#write(client, operation, operation.value);
      case OperationKind.readModifyWrite:
        return this.#readFirst(client, operation, OperationStep.readToMerge);
      case OperationKind.delete:
        if (this.#needsContext)
          return this.#readFirst(client, operation, OperationStep.readToWrite);
        return this.#write(client, operation, undefined);
      case OperationKind.scan:
        this.pending = this.#scan(client, operation);
        return PENDING;
    }
  }

  resume(client: number, operation: Operation, value: unknown): TargetResult {
    const phase = this.phases[client]!;
    this.phases[client] = OperationStep.single;
    if (operation.kind === OperationKind.scan) {
      this.rows[client] = value as number;
      return Outcome.ok;
    }
    if (phase === OperationStep.compareAndSet)
      return this.#endCompareAndSet(client, operation, value as boolean);
    const result = value as Found;
    if (result.attempts > 1) this.#retried++;
    if (phase === OperationStep.readToMerge || phase === OperationStep.readToWrite) {
      try {
        return this.#writeAfterRead(client, operation, phase, result);
      } catch (error) {
        return this.fail(client, operation, error);
      }
    }
    if (phase === OperationStep.writeMerged)
      this.recordStep(client, operation, OperationKind.update);
    if (operation.kind !== OperationKind.read) {
      this.#acknowledged.hasAny = true;
      this.#oracle?.endWrite(client, isMultiStep(operation));
      return Outcome.ok;
    }
    this.#checkRead(client, result);
    const record = this.#recordRead(operation, result);
    if (this.checks) this.values[client] = record;
    return record === undefined ? Outcome.notFound : Outcome.ok;
  }

  override fail(client: number, operation: Operation, error: unknown): TargetResult {
    const code = getErrorCode(error, this.#clients[0]!) ?? "for another reason";
    this.#failuresByCode.set(code, (this.#failuresByCode.get(code) ?? 0) + 1);
    this.#oracle?.fail(client, code);
    return super.fail(client, operation, error);
  }

  override finish(
    client: number,
    operation: Operation,
    outcome: Outcome,
    intendedNs: number,
    sentNs: number,
    doneNs: number,
  ): void {
    const { kind, field } = operation;
    this.#recorder.recordInCentre(client, kind, outcome, intendedNs, sentNs, doneNs);
    const hasRead = field >= 0 || this.#needsContext;
    if (kind === OperationKind.update && hasRead && outcome === Outcome.ok) {
      // The write by itself would have waited as long for a free client.
      const writeNs = this.#writeNs[client]!;
      this.#recorder.recordUpdateWrite(client, writeNs - (sentNs - intendedNs), writeNs, doneNs);
    }
    super.finish(client, operation, outcome, intendedNs, sentNs, doneNs);
  }

  notes(): readonly string[] {
    const notes: string[] = [];
    if (this.#failuresByCode.size > 0) {
      const counts = [...this.#failuresByCode].map(([code, count]) => `${count} ${code}`);
      notes.push(`operations that failed: ${counts.join(", ")}`);
    }
    if (this.#readsWithSiblings > 0) {
      const maximum = `at most ${this.#siblingsMax} per key`;
      const reads = this.#readsWithSiblings === 1 ? "1 read" : `${this.#readsWithSiblings} reads`;
      notes.push(`${reads} returned multiple siblings, ${maximum}`);
    }
    if (this.#casConflicts > 0) {
      notes.push(
        `${this.#casConflicts} compare-and-set attempts failed, because the ` +
          "value differed from the one that had been read",
      );
    }
    if (this.#retried > 0) notes.push(`${this.#retried} requests took more than one attempt`);
    return notes;
  }

  protected isFatal(error: unknown): boolean {
    return isFatalClientError(error, this.#clients[0]!, this.#acknowledged);
  }

  #read(client: number, { key, keyNumber }: Operation): void {
    this.#oracle?.beginRead(client, keyNumber, key);
    this.pending = selectForClient(this.#clients, client).get(key);
  }

  /**
   * @param context the context of the preceding read, for stores that require it
   * @param seen the writes that this read observed; undefined if there was no read
   */
  #write(
    client: number,
    { key, keyNumber, expireSeconds = this.requirements.expireSeconds }: Operation,
    given: Uint8Array | undefined,
    context?: Uint8Array,
    seen?: readonly VersionedWrite[],
  ): TargetResult {
    const value = this.#oracle?.beginWrite(client, keyNumber, key, given, seen) ?? given;
    this.#userBytes.written += key.length + (value === undefined ? 0 : value.length);
    const storeClient = selectForClient(this.#clients, client);
    if (value === undefined) this.pending = storeClient.delete(key, context);
    else if (expireSeconds === 0) this.pending = storeClient.put(key, value, context);
    else this.pending = storeClient.put(key, value, context, expireSeconds);
    return PENDING;
  }

  /** Writes with compare-and-set, so that only the value that the read returned is replaced. */
  #compareAndSet(
    client: number,
    { key, keyNumber }: Operation,
    given: Uint8Array,
    expected: Uint8Array | undefined,
    seen: readonly VersionedWrite[] | undefined,
  ): TargetResult {
    const value = this.#oracle?.beginWrite(client, keyNumber, key, given, seen) ?? given;
    this.#userBytes.written += key.length + value.length;
    this.phases[client] = OperationStep.compareAndSet;
    const { expireSeconds } = this.requirements;
    const storeClient = selectForClient(this.#clients, client);
    this.pending =
      expireSeconds === 0
        ? storeClient.compareAndSet!(key, expected, value)
        : storeClient.compareAndSet!(key, expected, value, expireSeconds);
    return PENDING;
  }

  #endCompareAndSet(client: number, operation: Operation, isWritten: boolean): TargetResult {
    if (!isWritten) {
      this.#casConflicts++;
      this.#oracle?.endRejectedWrite(client);
      const isLate = this.clock.now() - this.#startNs[client]! > CAS_RETRY_SECONDS_MAX * 1e9;
      if (isLate) return this.fail(client, operation, createCasTimeoutError());
      return this.#readFirst(client, operation, OperationStep.readToMerge);
    }
    this.recordStep(client, operation, OperationKind.update);
    this.#acknowledged.hasAny = true;
    this.#oracle?.endWrite(client, true);
    return Outcome.ok;
  }

  #readFirst(client: number, operation: Operation, phase: number): TargetResult {
    this.stepNs[client] = this.clock.now();
    this.phases[client] = phase;
    this.#read(client, operation);
    return PENDING;
  }

  /** Returns the writes that the read observed, or undefined if reads are not checked. */
  #checkRead(client: number, { values }: Found) {
    if (this.#oracle === undefined) return undefined;
    const seen = this.#oracle.endRead(client, values);
    this.#recorder.recordCheckedRead(this.#oracle.wasLastReadStale);
    return seen;
  }

  /** Sends the write of an operation after its read. */
  #writeAfterRead(client: number, operation: Operation, phase: number, read: Found): TargetResult {
    const { kind, field } = operation;
    const seen =
      phase === OperationStep.readToWrite
        ? this.#oracle?.endContextRead(client, read.values)
        : this.#checkRead(client, read);
    const record = this.#recordRead(operation, read);
    if (kind === OperationKind.readModifyWrite) {
      const outcome = record === undefined ? Outcome.notFound : Outcome.ok;
      this.recordStep(client, operation, OperationKind.read, outcome);
      if (this.checks) this.values[client] = record;
    }
    if (field >= 0 && record === undefined && phase === OperationStep.readToMerge)
      return Outcome.notFound;
    const value = this.#buildValue(operation, phase, record);
    this.#writeNs[client] = this.clock.now();
    if (this.#comparesAndSets && value !== undefined && phase === OperationStep.readToMerge)
      return this.#compareAndSet(client, operation, value, read.values[0], seen);
    this.phases[client] = OperationStep.writeMerged;
    const context = this.#needsContext ? read.context : undefined;
    return this.#write(client, operation, value, context, seen);
  }

  #buildValue(
    { kind, field, value }: Operation,
    phase: number,
    record: Uint8Array | undefined,
  ): Uint8Array | undefined {
    if (kind === OperationKind.delete) return undefined;
    if (phase === OperationStep.readToWrite || field < 0) return value;
    // `mergeField` returns a view of a buffer that its next call overwrites. Copy it, because a
    // retry still needs the value.
    return this.workload.mergeField(record!, field, value).slice();
  }

  #recordRead({ key }: Operation, result: Found): Uint8Array | undefined {
    countRead(this.#userBytes, key, result.values);
    return this.#resolveSiblings(result);
  }

  #resolveSiblings({ values }: Found): Uint8Array | undefined {
    let record = values[0];
    if (values.length < 2) return record && this.#removeStamp(record);
    this.#readsWithSiblings++;
    if (values.length > this.#siblingsMax) this.#siblingsMax = values.length;
    for (const sibling of values) if (Buffer.compare(sibling, record!) > 0) record = sibling;
    return this.#removeStamp(record!);
  }

  /**
   * Removes the staleness oracle's stamp, which may also come from an earlier run on the same
   * cluster.
   */
  #removeStamp(record: Uint8Array): Uint8Array {
    return this.#oracle === undefined && !this.isElsewhere ? record : withoutStamp(record);
  }

  async #scan(client: number, { key, scanLength }: Operation): Promise<number> {
    const storeClient = selectForClient(this.#clients, client);
    let rows = 0;
    let from = key;
    while (rows < scanLength) {
      const page = await storeClient.scan(from, scanLength - rows);
      if ((page.attempts ?? 1) > 1) this.#retried++;
      rows += page.entries.length;
      for (const entry of page.entries) countRead(this.#userBytes, entry.key, entry.values);
      if (page.next === undefined) break;
      from = page.next;
    }
    return rows;
  }
}

/** Whether no operation can succeed after this error. */
export function isFatalClientError(
  error: unknown,
  client: StoreClient,
  acknowledged: AcknowledgedWrites,
): boolean {
  const code = getErrorCode(error, client);
  if (code === undefined) return true;
  return client.isFatal(code) && !(acknowledged.hasAny && isTransientStoreError(code));
}

/** Falls back to the generic store codes, which cover updates that ClientTarget abandons. */
function getErrorCode(error: unknown, client: StoreClient): string | undefined {
  return client.codeOf(error) ?? STORE_ERRORS.codeOf(error);
}

function createCasTimeoutError(): StoreError {
  const what =
    `an update's compare-and-set kept failing for ${CAS_RETRY_SECONDS_MAX} s because the value ` +
    "differed from the one it had read";
  const advice = "use more records, fewer clients, or a level whose reads are never stale";
  return new StoreError("STORE_OUTRUN", `${what}: ${advice}`);
}
