// A slow reference model of the states that a power loss may leave on a MemoryDisk. It keeps a full
// copy of a file at the start of each sync, and enumerates every set of file names that may
// survive.

const SECTOR_BYTES = 512;

interface ModelFile {
  /** The durable contents, followed by the contents at the start of each unfinished sync. */
  readonly syncStates: Uint8Array[];
  /** The current contents, including unsynced writes. */
  now: Uint8Array;
}

/** The directory entries: each file by its name. */
type Names = Map<string, ModelFile>;

/** A directory change: a creation (only `to`), a removal (only `from`), or a rename. */
interface Change {
  readonly from?: string;
  readonly to?: string;
  readonly file: ModelFile;
}

const EMPTY = new Uint8Array(0);

export class DiskModel {
  #live: Names = new Map();
  #durable: Names = new Map();
  #pending: Change[] = [];
  /** The contents of the last removed or replaced file, which may reappear in appended sectors. */
  #freed: Uint8Array = EMPTY;

  names(): string[] {
    return [...this.#live.keys()].sort();
  }

  content(name: string): Uint8Array {
    return this.#live.get(name)!.now;
  }

  create(name: string): void {
    this.#change({ to: name, file: { syncStates: [EMPTY], now: EMPTY } });
  }

  rename(from: string, to: string): void {
    this.#change({ from, to, file: this.#live.get(from)! });
  }

  remove(name: string): void {
    this.#change({ from: name, file: this.#live.get(name)! });
  }

  write(name: string, bytes: Uint8Array, position: number): void {
    const file = this.#live.get(name)!;
    const now = new Uint8Array(Math.max(file.now.length, position + bytes.length));
    now.set(file.now);
    now.set(bytes, position);
    file.now = now;
  }

  truncate(name: string, sizeBytes: number): void {
    const file = this.#live.get(name)!;
    const now = new Uint8Array(sizeBytes);
    now.set(file.now.subarray(0, sizeBytes));
    file.now = now;
  }

  /** Starts a sync, and returns the function that completes it. */
  beginSync(name: string): () => void {
    const file = this.#live.get(name)!;
    const state = file.now.slice();
    file.syncStates.push(state);
    return () => {
      const at = file.syncStates.indexOf(state);
      if (at > 0) file.syncStates.splice(0, at);
    };
  }

  syncNames(): void {
    this.#pending = [];
    this.#durable = new Map(this.#live);
  }

  /**
   * Returns why a power loss cannot have left these files, or undefined if it can. With
   * `losesAllUnsynced`, all unsynced changes must have been lost.
   */
  checkSurvivors(
    survivors: ReadonlyMap<string, Uint8Array>,
    losesAllUnsynced: boolean,
  ): string | undefined {
    const problems: string[] = [];
    for (const names of losesAllUnsynced ? [this.#durable] : this.#possibleNames()) {
      const problem = this.#checkAgainstNames(names, survivors, losesAllUnsynced);
      if (problem === undefined) return undefined;
      problems.push(problem);
    }
    return problems.join("; or ");
  }

  /** Resets the model to a disk that durably holds exactly these files. */
  adopt(survivors: ReadonlyMap<string, Uint8Array>): void {
    this.#durable = new Map();
    for (const [name, bytes] of survivors)
      this.#durable.set(name, { syncStates: [bytes], now: bytes });
    this.#live = new Map(this.#durable);
    this.#pending = [];
  }

  #change(change: Change): void {
    const freed = change.to === undefined ? change.file : this.#live.get(change.to);
    if (freed !== undefined && freed.now.length > 0) this.#freed = freed.now;
    apply(this.#live, change);
    this.#pending.push(change);
  }

  /**
   * Returns the names left by each subset of the pending changes. A change that depends on a lost
   * change is lost too.
   */
  #possibleNames(): Names[] {
    const possible: Names[] = [];
    for (let choice = 0; choice < 2 ** this.#pending.length; choice++) {
      const names = new Map(this.#durable);
      const lost = new Set<string | undefined>();
      for (const [i, change] of this.#pending.entries()) {
        const touched = [change.from, change.to].filter((name) => name !== undefined);
        const isKept = ((choice >> i) & 1) === 1 && !touched.some((name) => lost.has(name));
        if (isKept) apply(names, change);
        else for (const name of touched) lost.add(name);
      }
      possible.push(names);
    }
    return possible;
  }

  #checkAgainstNames(
    names: Names,
    survivors: ReadonlyMap<string, Uint8Array>,
    losesAllUnsynced: boolean,
  ): string | undefined {
    const expected = [...names.keys()].sort().join(" ");
    const found = [...survivors.keys()].sort().join(" ");
    if (expected !== found) return `the file names are ${found}, expected ${expected}`;
    for (const [name, file] of names) {
      const bytes = survivors.get(name)!;
      const isRight = losesAllUnsynced
        ? isEqual(bytes, file.syncStates[0]!)
        : this.#isPossible(file, bytes);
      if (!isRight) return `${name} has impossible contents (${bytes.length} bytes)`;
    }
    return undefined;
  }

  #isPossible({ syncStates, now }: ModelFile, bytes: Uint8Array): boolean {
    const states = [...syncStates, now];
    const [durable] = states;
    // The size is either one that the file has had, or the end of a surviving appended sector.
    const isSize = states.some((state) => state.length === bytes.length);
    const isSectorEnd = bytes.length % SECTOR_BYTES === 0 && bytes.length > durable!.length;
    if (!isSize && !(isSectorEnd && bytes.length <= now.length)) return false;
    for (let at = 0; at < bytes.length; at += SECTOR_BYTES) {
      const end = Math.min(at + SECTOR_BYTES, bytes.length);
      const allowed = at >= durable!.length ? [...states, this.#freed] : states;
      if (!allowed.some((state) => isEqual(bytes.subarray(at, end), slicePadded(state, at, end)))) {
        return false;
      }
    }
    return true;
  }
}

function apply(names: Names, { from, to, file }: Change): void {
  if (from !== undefined) names.delete(from);
  if (to !== undefined) names.set(to, file);
}

function slicePadded(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const part = new Uint8Array(end - start);
  part.set(bytes.subarray(start, end));
  return part;
}

function isEqual(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && Buffer.compare(a, b) === 0;
}
