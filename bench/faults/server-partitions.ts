// Tracks network partitions between servers. Servers in the same isolated group can still reach
// each other.

export abstract class ServerPartitions {
  /** The isolated groups of servers, keyed by their members' names. */
  readonly #groups = new Map<string, ReadonlySet<string>>();

  /** Blocks or unblocks every link to match the current partitions. */
  protected abstract applyPartitions(): Promise<void>;

  protected arePartitioned(one: string, other: string): boolean {
    return [...this.#groups.values()].some((group) => group.has(one) !== group.has(other));
  }

  isCut(name: string): boolean {
    return [...this.#groups.values()].some((group) => group.has(name));
  }

  /** Blocks all traffic between these servers and the rest, without closing any connection. */
  cut(...group: string[]): Promise<void> {
    this.#groups.set(group.join(" "), new Set(group));
    return this.applyPartitions();
  }

  /** Removes the partition that `cut` created for the same servers. */
  heal(...group: string[]): Promise<void> {
    this.#groups.delete(group.join(" "));
    return this.applyPartitions();
  }

  healAll(): Promise<void> {
    this.#groups.clear();
    return this.applyPartitions();
  }
}
