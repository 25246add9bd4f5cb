// Counters in a cluster, each under its own key and with a single writer. The writer tracks the
// last acknowledged value, so a read that returns less reveals a lost write.

import type { ClusterClient } from "../../../cluster/client.ts";
import { ClusterError } from "../../../cluster/errors.ts";

const KEYSPACE = "data";

export class Counters {
  /** A description of each lost write that a read has revealed. */
  readonly lost: string[] = [];
  /** The number of acknowledged writes. */
  writes = 0;
  /** The number of failed operations, by error code. */
  readonly failures: Record<string, number> = {};
  readonly #client: ClusterClient;
  readonly #acknowledged: number[];
  #writers: Promise<void>[] = [];
  #isRunning = false;

  constructor(client: ClusterClient, count: number) {
    this.#client = client;
    this.#acknowledged = Array<number>(count).fill(0);
  }

  /**
   * Waits for all nodes, then starts the writers. Nodes that start together serve requests only
   * after establishing that none of them has lost data. All must be ready, because one unready node
   * plus one killed node would break the quorum.
   */
  async start(): Promise<void> {
    const all = { consistency: { level: "ALL" } } as const;
    const isReady = (): Promise<boolean> =>
      this.#client.get(KEYSPACE, this.#key(0), all).then(
        () => true,
        () => false,
      );
    while (!(await isReady()));
    this.#isRunning = true;
    this.#writers = this.#acknowledged.map((_, i) => this.#runWriter(i));
  }

  /** Resolves after the given number of additional writes have been acknowledged. */
  async waitForWrites(writes: number): Promise<void> {
    const target = this.writes + writes;
    while (this.writes < target) await this.#read(0).catch(() => {});
  }

  /** Stops the writers, and reads every counter a final time. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#writers);
    for (let i = 0; i < this.#acknowledged.length; i++) {
      while ((await this.#read(i).catch(() => undefined)) === undefined);
    }
  }

  async #runWriter(i: number): Promise<void> {
    while (this.#isRunning) {
      try {
        const { value, ...seen } = await this.#read(i);
        const next = new TextEncoder().encode(String(value + 1));
        await this.#client.put(KEYSPACE, this.#key(i), next, seen);
        this.#acknowledged[i] = value + 1;
        this.writes++;
      } catch (error) {
        // The outcome is unknown: the write may or may not have been applied.
        if (!(error instanceof ClusterError)) throw error;
        this.failures[error.code] = (this.failures[error.code] ?? 0) + 1;
      }
    }
  }

  async #read(i: number): Promise<{ readonly value: number; readonly context?: Uint8Array }> {
    const acknowledged = this.#acknowledged[i]!;
    const { values, context } = await this.#client.get(KEYSPACE, this.#key(i));
    const value = Math.max(0, ...values.map((each) => Number(new TextDecoder().decode(each))));
    if (value < acknowledged)
      this.lost.push(`counter ${i} is ${value}, but ${acknowledged} was acknowledged`);
    return { value, ...(context && { context }) };
  }

  #key(i: number): Uint8Array {
    return new TextEncoder().encode(`counter ${i}`);
  }
}
