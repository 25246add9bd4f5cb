// Serves the steps of a workload file from a cluster or a database. These take one key per request,
// so `getMany` and `batch` send concurrent requests.
//
// In a store that keeps siblings, a write carries the context of the step's earlier read of that
// key. Without such a read it reads first, as the updates of other workloads do.

import { toMapKey } from "../../cluster/wire/bytes.ts";
import type { StoreCalls } from "../../reports/model/result.ts";
import { WorkloadError } from "../../workloads/errors.ts";
import type { Entry } from "../../workloads/steps/public.ts";
import { StepWorkload } from "../../workloads/steps/step-workload.ts";
import { OperationKind } from "../../workloads/workload.ts";
import { createCheckedClient } from "../measure/checks/checked-client.ts";
import { DEFAULT_CENTRE, selectForClient } from "../measure/loops/centres.ts";
import type { KeyWrite, ScanRequest, StepBackend, StepDriver } from "../measure/steps/backend.ts";
import { StepTarget } from "../measure/steps/step-target.ts";
import type { TargetOptions } from "../measure/store.ts";
import type { StoreClient } from "../measure/store-client.ts";
import type { Target } from "../measure/target.ts";
import { awaitAll } from "../system/await-all.ts";
import {
  type AcknowledgedWrites,
  ClientTarget,
  type ClientTargetOptions,
  countRead,
  isFatalClientError,
  type UserBytes,
} from "./client-target.ts";

/** Creates the target that sends a workload of any kind through these clients. */
export function createClientTarget(parts: TargetOptions, given: ClientTargetOptions): Target {
  const { workload, sample, wrapClient = (client) => client } = parts;
  const clients = given.clients.map((client) => {
    return wrapClient(sample ? createCheckedClient(client, sample) : client);
  });
  const options = { ...given, clients, isLinearizable: given.clients[0]!.isLinearizable === true };
  const { centres = [DEFAULT_CENTRE] } = given;
  // The totals count the parts of a read-modify-write as reads and updates, as YCSB does.
  const hasParts = workload.kinds.includes(OperationKind.readModifyWrite);
  if (centres.length > 1 || hasParts) parts.recorder.separateCentres(centres);
  if (!(workload instanceof StepWorkload)) return new ClientTarget(parts, options);
  return new StepTarget(workload, parts, createClientDriver(options));
}

/** The state that all clients of a store share. */
interface SharedState {
  readonly userBytes: UserBytes;
  readonly acknowledged: AcknowledgedWrites;
  /** Errors of the nodes' background work; the first one ends the run. */
  readonly failures: readonly unknown[];
  hasSiblings: boolean;
}

function createClientDriver(options: ClientTargetOptions): StepDriver {
  const { clients, userBytes, failures = [], acknowledged = { hasAny: false } } = options;
  const shared: SharedState = { userBytes, acknowledged, failures, hasSiblings: false };
  return {
    isElsewhere: options.isElsewhere ?? false,
    hasCentres: clients.length > 1,
    createBackend: (client) => new ClientBackend(selectForClient(clients, client), shared),
    isFatal: (error) =>
      error instanceof WorkloadError || isFatalClientError(error, clients[0]!, acknowledged),
    listNotes: (calls) => listNotes(calls, shared),
  };
}

function listNotes({ getMany, batch }: StoreCalls, shared: SharedState): string[] {
  const where = "on clusters and databases";
  return [
    `stale reads and lost writes were not checked ${where}`,
    getMany > 0 && `${where}, getMany sent one concurrent request per key`,
    batch > 0 && `${where}, batch sent one concurrent request per key, and was not atomic`,
    shared.hasSiblings && "some reads found siblings, and returned the bytewise greatest",
  ].filter((note) => note !== false);
}

class ClientBackend implements StepBackend {
  readonly #client: StoreClient;
  readonly #shared: SharedState;
  /** The contexts of the keys that the current step has read and not yet written. */
  readonly #contexts = new Map<string, Uint8Array | undefined>();

  constructor(client: StoreClient, shared: SharedState) {
    this.#client = client;
    this.#shared = shared;
  }

  reset(): void {
    this.#contexts.clear();
  }

  async get(given: Uint8Array): Promise<Uint8Array | undefined> {
    this.#checkFailures();
    const key = Buffer.from(given);
    const { values, context } = await this.#client.get(key);
    if (this.#client.wantsContext) this.#contexts.set(toMapKey(key), context);
    return this.#resolveSiblings(key, values);
  }

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return awaitAll(keys.map((key) => this.get(key)));
  }

  put(key: Uint8Array, value: Uint8Array): Promise<void> {
    return this.#write(Buffer.from(key), Buffer.from(value));
  }

  delete(key: Uint8Array): Promise<void> {
    return this.#write(Buffer.from(key), undefined);
  }

  async batch(writes: readonly KeyWrite[]): Promise<void> {
    // Concurrent writes to one key have no order, so only the last is sent.
    const lastWrites = new Map(writes.map((write) => [toMapKey(write.key), write]));
    const requests = Array.from(lastWrites.values(), ({ key, value }) => {
      return value === undefined ? this.delete(key) : this.put(key, value);
    });
    await awaitAll(requests);
  }

  async scan({ gte, lt, limit, reverse, keysOnly }: ScanRequest): Promise<Entry[]> {
    if (reverse || keysOnly) throw createScanOptionError(reverse ? "reverse" : "keysOnly");
    this.#checkFailures();
    const entries: Entry[] = [];
    const end = lt && Buffer.from(lt);
    let from: Uint8Array | undefined = Buffer.from(gte ?? []);
    while (from !== undefined && entries.length < limit) {
      const page = await this.#client.scan(from, limit - entries.length);
      for (const { key, values } of page.entries) {
        if (end !== undefined && Buffer.compare(key, end) >= 0) return entries;
        const value = this.#resolveSiblings(key, values);
        if (value !== undefined) entries.push({ key, value });
      }
      from = page.next;
    }
    return entries;
  }

  async #write(key: Uint8Array, value: Uint8Array | undefined): Promise<void> {
    this.#checkFailures();
    const context = this.#client.wantsContext ? await this.#takeContext(key) : undefined;
    this.#shared.userBytes.written += key.length + (value?.length ?? 0);
    if (value === undefined) await this.#client.delete(key, context);
    else await this.#client.put(key, value, context);
    this.#shared.acknowledged.hasAny = true;
  }

  async #takeContext(key: Uint8Array): Promise<Uint8Array | undefined> {
    const mapKey = toMapKey(key);
    const context = this.#contexts.get(mapKey);
    if (this.#contexts.delete(mapKey)) return context;
    const found = await this.#client.get(key);
    countRead(this.#shared.userBytes, key, found.values);
    return found.context;
  }

  #resolveSiblings(key: Uint8Array, values: readonly Uint8Array[]): Uint8Array | undefined {
    countRead(this.#shared.userBytes, key, values);
    if (values.length < 2) return values[0];
    this.#shared.hasSiblings = true;
    return values.toSorted(Buffer.compare).at(-1);
  }

  #checkFailures(): void {
    if (this.#shared.failures.length > 0) throw this.#shared.failures[0];
  }
}

function createScanOptionError(option: string): WorkloadError {
  const problem = `clusters and databases do not support the option ${option} of scan`;
  const fix = "remove it from the workload file, or measure a single engine";
  return new WorkloadError("WORKLOAD_MODULE", `${problem}; ${fix}`);
}
