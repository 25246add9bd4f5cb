// Translates the Redis commands that change hashes, sets, lists and sorted sets, following
// redis.io/commands. Each is a read-modify-write of the one record that holds all members of its
// key. Like Redis's own statistics, this counts a command as a write even if it changes nothing.

import { hashBytes } from "./key-table.ts";
import { type MonitorKeyspace, NUMBER_BYTES } from "./monitor-keyspace.ts";
import type { MonitorLine } from "./monitor-line.ts";
import type { Member, Members } from "./monitor-members.ts";

const ZADD_OPTIONS = ["nx", "xx", "gt", "lt", "ch", "incr"];

/** A command returns false, without any change, if its arguments are unusable. */
export class MonitorCollections {
  readonly #line: MonitorLine;
  readonly #keys: MonitorKeyspace;
  /** By upper-case name. */
  readonly byName: Readonly<Record<string, () => boolean>> = {
    HSET: () => this.#setFields(true),
    HMSET: () => this.#setFields(true),
    HSETNX: () => this.#setFields(false),
    HINCRBY: () => this.#setFields(true, NUMBER_BYTES),
    HINCRBYFLOAT: () => this.#setFields(true, NUMBER_BYTES),
    HDEL: () => this.#removeAll(),
    SADD: () => this.#changeEach(true, (set, i) => set.put(this.#readMember(i))),
    SREM: () => this.#removeAll(),
    SPOP: () => this.#pop(true),
    SMOVE: () => this.#moveMember(),
    LPUSH: () => this.#push(true, true),
    RPUSH: () => this.#push(false, true),
    LPUSHX: () => this.#push(true, false),
    RPUSHX: () => this.#push(false, false),
    LPOP: () => this.#pop(true),
    RPOP: () => this.#pop(false),
    BLPOP: () => this.#popAny(true),
    BRPOP: () => this.#popAny(false),
    RPOPLPUSH: () => this.#moveElement(false, true),
    BRPOPLPUSH: () => this.#moveElement(false, true),
    LMOVE: () => this.#moveElement(this.#isLeft(3), this.#isLeft(4)),
    BLMOVE: () => this.#moveElement(this.#isLeft(3), this.#isLeft(4)),
    LTRIM: () => this.#changeRanks(true),
    LREM: () => this.#removeElements(),
    LSET: () => this.#setElement(),
    LINSERT: () => this.#insertElement(),
    ZADD: () => this.#addScores(false),
    ZINCRBY: () => this.#addScores(true),
    ZREM: () => this.#removeAll(),
    ZPOPMIN: () => this.#pop(true),
    ZPOPMAX: () => this.#pop(false),
    BZPOPMIN: () => this.#popAny(true),
    BZPOPMAX: () => this.#popAny(false),
    ZREMRANGEBYRANK: () => this.#changeRanks(false),
    ZREMRANGEBYSCORE: () => this.#removeScores(),
  };

  constructor(line: MonitorLine, keys: MonitorKeyspace) {
    this.#line = line;
    this.#keys = keys;
  }

  /** Calls `change` for every `step`th argument from `first` on. */
  #changeEach(
    creates: boolean,
    change: (members: Members, argument: number) => void,
    first = 2,
    step = 1,
  ): boolean {
    const { count } = this.#line;
    if (count <= first || (count - first) % step !== 0) return false;
    return this.#keys.changeMembers(1, creates, (members) => {
      for (let i = first; i < count; i += step) change(members, i);
    });
  }

  #setFields(replaces: boolean, valueBytes?: number): boolean {
    const setField = (hash: Members, i: number) => {
      const field = this.#readMember(i, valueBytes ?? this.#line.lengths[i + 1]!);
      if (replaces || hash.find(field.id) === undefined) hash.put(field);
    };
    return this.#changeEach(true, setField, 2, 2);
  }

  #removeAll(): boolean {
    return this.#changeEach(false, (members, i) => members.remove(this.#readMember(i).id));
  }

  #moveMember(): boolean {
    if (this.#line.count !== 4 || !this.#keys.isKey(2)) return false;
    const member = this.#readMember(3);
    return (
      this.#keys.changeMembers(1, false, (set) => set.remove(member.id)) &&
      this.#keys.changeMembers(2, true, (set) => set.put(member))
    );
  }

  #push(isFirst: boolean, creates: boolean): boolean {
    return this.#changeEach(creates, (list, i) => {
      const { length } = list.ordered;
      if (creates || list.isPartial || length > 0)
        list.insert(isFirst ? 0 : length, this.#readMember(i));
    });
  }

  #pop(isFirst: boolean): boolean {
    const count = this.#line.count === 2 ? 1 : this.#line.getInteger(2);
    return count >= 0 && this.#keys.changeMembers(1, false, (all) => all.pop(isFirst, count));
  }

  /** A blocking pop names its keys and a timeout, and takes from the first key with members. */
  #popAny(isFirst: boolean): boolean {
    const timeout = this.#line.count - 1;
    let key = 1;
    while (key < timeout && !this.#keys.hasMembers(key)) key++;
    if (key === timeout) key = 1;
    return key < timeout && this.#keys.changeMembers(key, false, (all) => all.pop(isFirst, 1));
  }

  #moveElement(isFromFirst: boolean | undefined, isToFirst: boolean | undefined): boolean {
    const keys = this.#keys;
    if (isFromFirst === undefined || isToFirst === undefined || !keys.isKey(2)) return false;
    let moved: Member | undefined;
    const isUsable = keys.changeMembers(1, false, (list) => ([moved] = list.pop(isFromFirst, 1)));
    if (moved === undefined) return isUsable;
    return keys.changeMembers(2, true, (to) =>
      to.insert(isToFirst ? 0 : to.ordered.length, moved!),
    );
  }

  /** Keeps or removes a range, of which both ends are inclusive. */
  #changeRanks(isKept: boolean): boolean {
    const first = this.#line.getInteger(2);
    const last = this.#line.getInteger(3);
    if (Number.isNaN(first + last)) return false;
    return this.#keys.changeMembers(1, false, (members) => {
      const start = members.toPosition(first);
      const end = members.toPosition(last) + 1;
      if (isKept) members.removeRange(end, Number.POSITIVE_INFINITY);
      members.removeRange(isKept ? 0 : start, isKept ? start : end);
    });
  }

  /** A count of 0 removes all equal elements, and a negative one starts at the end. */
  #removeElements(): boolean {
    const count = this.#line.getInteger(2);
    const remove = (list: Members, i: number) => {
      const { id } = this.#readMember(i);
      for (let left = Math.abs(count) || list.ordered.length; left > 0; left--) {
        const index = list.ordered[count < 0 ? "findLastIndex" : "findIndex"]((e) => e.id === id);
        if (list.removeRange(index, index + 1).length === 0) return;
      }
    };
    return !Number.isNaN(count) && this.#changeEach(false, remove, 3);
  }

  #setElement(): boolean {
    const index = this.#line.getInteger(2);
    const replace = (list: Members, i: number) => {
      const at = list.toPosition(index);
      if (list.removeRange(at, at + 1).length > 0) list.insert(at, this.#readMember(i));
    };
    return !Number.isNaN(index) && this.#changeEach(false, replace, 3);
  }

  #insertElement(): boolean {
    const insert = (list: Members, i: number) => {
      const pivot = this.#readMember(3);
      const at = list.ordered.findIndex(({ id }) => id === pivot.id);
      if (at >= 0) list.insert(at + Number(this.#line.isWord(2, "after")), this.#readMember(i));
    };
    return this.#changeEach(false, insert, 4);
  }

  #addScores(isIncrement: boolean): boolean {
    const line = this.#line;
    const options: string[] = [];
    for (let i = 2; i < line.count && ZADD_OPTIONS.some((word) => line.isWord(i, word)); i++)
      options.push(line.getText(i).toLowerCase());
    const first = 2 + options.length;
    for (let i = first; i < line.count; i += 2)
      if (Number.isNaN(parseScore(line.getText(i)))) return false;
    const add = (set: Members, i: number) => {
      const member = this.#readMember(i + 1, NUMBER_BYTES);
      const old = set.find(member.id)?.score;
      const base = isIncrement || options.includes("incr") ? (old ?? 0) : 0;
      const score = base + parseScore(line.getText(i));
      const forbidding = old === undefined ? ["xx"] : ["nx", score > old ? "lt" : "gt"];
      const isSkipped = Number.isNaN(score) || forbidding.some((word) => options.includes(word));
      if (!isSkipped) set.put({ ...member, score });
    };
    return this.#changeEach(!options.includes("xx"), add, first, 2);
  }

  /** A bound that starts with "(" is exclusive. */
  #removeScores(): boolean {
    if (this.#line.count !== 4) return false;
    const bounds = [this.#line.getText(2), this.#line.getText(3)];
    const [min, max] = bounds.map((text) => parseScore(text.replace(/^\(/, "")));
    const [isMinOpen, isMaxOpen] = bounds.map((text) => text.startsWith("("));
    if (Number.isNaN(min) || Number.isNaN(max)) return false;
    return this.#keys.changeMembers(1, false, (set) =>
      set.removeRange(set.countBelow(min!, isMinOpen!), set.countBelow(max!, !isMaxOpen)),
    );
  }

  #readMember(argument: number, extraBytes = 0): Member {
    const { bytes, starts, ends, lengths } = this.#line;
    const id = hashBytes(bytes, starts[argument]!, ends[argument]!);
    return { id, bytes: lengths[argument]! + extraBytes, score: id };
  }

  /** Returns undefined unless the argument is LEFT or RIGHT. */
  #isLeft(argument: number): boolean | undefined {
    const side = argument < this.#line.count ? this.#line.getText(argument).toLowerCase() : "";
    return side === "left" || side === "right" ? side === "left" : undefined;
  }
}

function parseScore(text: string): number {
  return text === "" ? Number.NaN : Number(text.replace(/inf(inity)?$/i, "Infinity"));
}
