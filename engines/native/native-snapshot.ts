// The snapshots of the bindings. A native snapshot must not be used after its release, so it is
// released only when the caller's snapshot and all cursors on it are closed.

import type { Snapshot } from "../engine.ts";
import { createClosedSnapshotError } from "../errors.ts";

interface SharedState<T> {
  readonly owner: NativeSnapshots<T>;
  readonly native: T;
  holderCount: number;
}

export class NativeSnapshot<T> implements Snapshot {
  readonly state: SharedState<T>;
  isOpen = true;

  constructor(state: SharedState<T>) {
    this.state = state;
    state.holderCount++;
  }

  get native(): T {
    return this.state.native;
  }

  /** Returns another snapshot of the same state, for a cursor that may outlive this one. */
  hold(): NativeSnapshot<T> {
    return new NativeSnapshot(this.state);
  }

  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    if (--this.state.holderCount === 0) this.state.owner.release(this.native);
  }
}

/** The snapshots of one engine. */
export class NativeSnapshots<T> {
  readonly release: (native: T) => void;

  constructor(release: (native: T) => void) {
    this.release = release;
  }

  wrap(native: T): NativeSnapshot<T> {
    return new NativeSnapshot({ owner: this, native, holderCount: 0 });
  }

  /** Throws ENGINE_CLOSED unless the snapshot is open and belongs to this engine. */
  resolve(snapshot: Snapshot): NativeSnapshot<T> {
    const isOwnSnapshot = snapshot instanceof NativeSnapshot && snapshot.state.owner === this;
    if (isOwnSnapshot && snapshot.isOpen) return snapshot;
    throw createClosedSnapshotError();
  }
}
