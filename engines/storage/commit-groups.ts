// The writers that wait, in groups that share one promise. At most one is open. Groups are
// acknowledged in the order in which they were closed.

import assert from "node:assert";
import type { EngineError } from "../errors.ts";

type Group = PromiseWithResolvers<void>;

export class CommitGroups {
  #open: Group | undefined;
  #written: Group[] = [];

  /** Whether no writer waits. */
  get isEmpty(): boolean {
    return this.#open === undefined && this.#written.length === 0;
  }

  get hasWritten(): boolean {
    return this.#written.length > 0;
  }

  /** Returns the promise of the open group; `onFirst` runs if this call opens it. */
  join(onFirst: () => void): Promise<void> {
    if (this.#open === undefined) {
      this.#open = Promise.withResolvers<void>();
      onFirst();
    }
    return this.#open.promise;
  }

  /** Closes the open group, whose records are written. */
  close(): void {
    if (this.#open === undefined) return;
    this.#written.push(this.#open);
    this.#open = undefined;
    assert(this.#written.length > 0, "a closed group waits behind those before it");
  }

  /** Rejects the writers of the open group, whose records could not be written. */
  refuseOpen(error: EngineError): void {
    this.#open?.reject(error);
    this.#open = undefined;
  }

  /** Returns the closed groups, oldest first, to the caller that acknowledges them. */
  takeWritten(): readonly Group[] {
    const groups = this.#written;
    this.#written = [];
    return groups;
  }

  /** Acknowledges every closed group, in order. */
  settle(): void {
    for (const group of this.takeWritten()) group.resolve();
  }

  /** Rejects all waiting writers, since writing has ended. */
  refuseAll(error: EngineError): void {
    for (const group of this.takeWritten()) group.reject(error);
    this.refuseOpen(error);
  }
}
