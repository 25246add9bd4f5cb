// A fake target (the adapter through which a load loop calls a store) whose operations behave as
// the test specifies, and workload clients that count the operations they generate.

import { Outcome, PENDING, type Target, type TargetResult } from "../../bench/measure/target.ts";
import type { Operation, WorkloadClient } from "../../workloads/workload.ts";

/**
 * Handles one operation of a fake store: returns an immediate outcome, or a promise of any value.
 */
export type Behaviour = (client: number, operation: Operation) => Outcome | Promise<unknown>;

export class FakeTarget implements Target {
  pending: Promise<unknown> = Promise.resolve();
  /** Operations whose OperationKind is below this value need no call of `finish`. */
  readonly finishFromKind: number = 6;
  /** Whether the store runs in other processes. */
  isElsewhere = false;
  /** If set, the error that ends the run. */
  fatal: unknown;
  /** The errors of rejected operations. */
  readonly failures: unknown[] = [];
  /** How many more failed operations will be retried. */
  retries = 0;
  retryAfterNs = 0;
  readonly #behaviour: Behaviour;

  constructor(behaviour: Behaviour) {
    this.#behaviour = behaviour;
  }

  start(client: number, operation: Operation): TargetResult {
    const result = this.#behaviour(client, operation);
    if (typeof result === "number") return result;
    this.pending = result;
    return PENDING;
  }

  resume(): TargetResult {
    return Outcome.ok;
  }

  fail(_client: number, _operation: Operation, error: unknown): TargetResult {
    this.failures.push(error);
    return Outcome.error;
  }

  finish(): void {}

  retryDelayNs(): number {
    if (this.retries === 0) return -1;
    this.retries--;
    return this.retryAfterNs;
  }
}

class CountingClient implements WorkloadClient {
  generated = 0;

  next(operation: Operation): void {
    operation.kind = 0;
    operation.keyNumber = this.generated++;
  }
}

export function createCountingClients(count: number): CountingClient[] {
  return Array.from({ length: count }, () => new CountingClient());
}
