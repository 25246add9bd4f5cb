// One client that knows what every key must be. It makes one change at a time, and repeats that
// until it succeeds. A restore of the cluster takes its knowledge back too, which the checkers of
// histories could not follow.

import type { HistoryEvent, Verdict, Violation } from "../../checking/history.ts";
import type { Consistency } from "../../replication/consistency.ts";
import type { Ring } from "../../ring/ring.ts";
import type { RandomStream } from "../../runtime.ts";
import type { SessionRequestSettings, SimulatedCluster } from "../cluster/plan.ts";
import { ClientSession } from "../cluster/session.ts";
import type { World } from "../world/world.ts";

const KEY_COUNT = 10;
const ADDED_KEY_COUNT = 3;
const CHANGES_PER_STEP = 6;
const ATTEMPTS_MAX = 20;

/** The value of each key that has one. */
export type Values = ReadonlyMap<string, string>;
type Level = NonNullable<Consistency["level"]>;

/** Something that must succeed has not, which ends the run. */
export class StuckError extends Error {}

export class Ledger {
  readonly history: HistoryEvent[] = [];
  values: Values = new Map();
  readonly #world: World;
  readonly #shape: SimulatedCluster;
  readonly #random: RandomStream;
  readonly #keys = Array.from({ length: KEY_COUNT }, (_, i) => `k${i}`);
  readonly #violations: Violation[] = [];
  #session: ClientSession | undefined;
  #sessionCount = 0;
  #processCount = 0;
  #readCount = 0;
  #writeCount = 0;

  constructor(world: World, shape: SimulatedCluster, random: RandomStream) {
    this.#world = world;
    this.#shape = shape;
    this.#random = random;
  }

  get verdict(): Verdict {
    const operations = this.#readCount;
    const violations = this.#violations;
    return { checker: "ledger", operations, violations, undecided: [] };
  }

  /** Starts a new client, which has no contexts from before a restore. */
  connect(ring: Ring): void {
    const name = `s${this.#sessionCount++}`;
    const { history } = this;
    this.#session = new ClientSession({
      // All attempts of a write have one value, in case more than one takes effect.
      overrides: { client: { route: "any" }, nextValue: () => `v${this.#writeCount}` },
      ...{ name, ring, history, world: this.#world, shape: this.#shape },
      random: this.#random.split(name),
      nextProcess: () => this.#processCount++,
    });
  }

  /** Overwrites and deletes some keys. Throws StuckError. */
  async change(level: Level): Promise<void> {
    for (let i = 0; i < CHANGES_PER_STEP; i++) {
      const key = this.#keys[this.#random.nextBelow(this.#keys.length)]!;
      await this.#repeat(`a get of ${key}`, () => this.#perform("get", key, level));
      // A fallback of a sloppy quorum lacks the value, so a write would only add a sibling.
      if (this.#getLastRead() !== (this.values.get(key) ?? "")) continue;
      this.#writeCount++;
      const f = this.values.has(key) && this.#random.nextBelow(2) === 0 ? "delete" : "put";
      await this.#repeat(`a ${f} of ${key}`, async () => {
        return (await this.#perform("get", key, level)) && this.#perform(f, key, level);
      });
      const values = new Map(this.values);
      if (f === "delete") values.delete(key);
      else values.set(key, this.history.at(-1)!.value as string);
      this.values = values;
    }
  }

  /** Writes new keys. That needs no read, and so succeeds while a key's only replica is down. */
  async add(): Promise<void> {
    for (let i = 0; i < ADDED_KEY_COUNT; i++) {
      const key = `k${this.#keys.length}`;
      this.#keys.push(key);
      this.#writeCount++;
      await this.#repeat(`a put of ${key}`, () => this.#perform("put", key, "QUORUM"));
      this.values = new Map(this.values).set(key, this.history.at(-1)!.value as string);
    }
  }

  /** Reads every key from all replicas, which also repairs them. Throws StuckError. */
  async audit(cause: string): Promise<void> {
    for (const key of this.#keys)
      await this.#repeat(`a get of ${key}`, () => this.#check(key, "ALL", cause));
  }

  /** Reads every key once. A read may fail, but must not be wrong. */
  async probe(cause: string): Promise<void> {
    for (const key of this.#keys) if (!(await this.#check(key, "QUORUM", cause))) return;
  }

  async #check(key: string, level: Level, cause: string): Promise<boolean> {
    if (!(await this.#perform("get", key, level))) return false;
    this.#readCount++;
    const found = this.#getLastRead();
    const expected = this.values.get(key) ?? "";
    if (found === expected) return true;
    const has = found || "no value";
    const wanted = expected || "no value";
    const message = `after ${cause}, ${key} has ${has}, not ${wanted}`;
    this.#violations.push({ message, key, events: [this.history.length] });
    return true;
  }

  #getLastRead(): string {
    return [...new Set(this.history.at(-1)!.siblings)].join(", ");
  }

  #perform(f: "get" | "put" | "delete", key: string, level: Level): Promise<boolean> {
    const mode = { fanOut: "all", digests: false, repair: "blocking", hedge: false } as const;
    const settings: SessionRequestSettings = { read: { level }, write: { level }, mode };
    return this.#session!.perform({ session: 0, atMs: 0, f, key }, settings);
  }

  async #repeat(what: string, attempt: () => Promise<boolean>): Promise<void> {
    for (let i = 0; i < ATTEMPTS_MAX; i++) {
      if (await attempt()) return;
      // A failed write takes effect within the timeout, or not at all.
      await this.#session!.sleepUntil(this.#world.nowMs + this.#shape.timeoutMs);
    }
    throw new StuckError(`${what} does not succeed`);
  }
}
