// The members of one Redis hash, set, list or sorted set, as far as a capture shows them. Only
// their sizes and their order are kept.

export interface Member {
  /** A hash of the member, or of the field's name. A collision only loses the size of one. */
  readonly id: number;
  readonly bytes: number;
  /** Orders a sorted set. Hashes and sets use the id, and lists are ordered by position alone. */
  readonly score: number;
}

export class Members {
  /** Whether the key may have further members from before the capture. */
  readonly isPartial: boolean;
  totalBytes = 0;
  readonly ordered: Member[] = [];
  /** Lists have none, because their members are not distinct. */
  #byId: Map<number, Member> | undefined;

  constructor(isPartial: boolean) {
    this.isPartial = isPartial;
  }

  find(id: number): Member | undefined {
    return this.#byId?.get(id);
  }

  /** Adds a member of a hash, set or sorted set, or replaces the one with its id. */
  put(member: Member): void {
    this.remove(member.id);
    this.insert(this.countBelow(member.score, true), member);
    this.#byId ??= new Map();
    this.#byId.set(member.id, member);
  }

  remove(id: number): void {
    const member = this.find(id);
    if (member === undefined) return;
    const index = this.ordered.indexOf(member, this.countBelow(member.score, false));
    this.removeRange(index, index + 1);
  }

  insert(index: number, member: Member): void {
    this.ordered.splice(index, 0, member);
    this.totalBytes += member.bytes;
  }

  /** Returns the removed members. `end` is exclusive, and both ends may be out of range. */
  removeRange(start: number, end: number): Member[] {
    const from = Math.max(0, start);
    const removed = this.ordered.splice(from, end - from);
    for (const { id, bytes } of removed) {
      this.totalBytes -= bytes;
      this.#byId?.delete(id);
    }
    return removed;
  }

  pop(isFirst: boolean, count: number): Member[] {
    const start = isFirst ? 0 : this.ordered.length - count;
    return this.removeRange(start, start + count);
  }

  /** Converts an index of Redis, which counts from the end if it is negative. */
  toPosition(index: number): number {
    return index < 0 ? this.ordered.length + index : index;
  }

  countBelow(score: number, isInclusive: boolean): number {
    let low = 0;
    let high = this.ordered.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = this.ordered[middle]!.score;
      if (other < score || (isInclusive && other === score)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
