// Tests the staleness oracle against a simulated store whose state is known at all times. The
// definitions of Terry et al. (Session Guarantees for Weakly Consistent Replicated Data, PDIS 1994)
// can therefore be applied literally: DB(t) is the set of all writes that the store had received by
// time t.

import { describe, expect, test } from "vitest";
import { StalenessOracle } from "../../../bench/staleness/oracle.ts";
import { Random } from "../../../workloads/random.ts";

const KEY = new TextEncoder().encode("key");
const VALUE = new Uint8Array(20);
const CLIENTS = 12;
/**
 * One extra client acts only once every `SLOW_STEPS` steps, so the other clients write many times
 * during each of its operations.
 */
const SLOW_STEPS = 300;
const STEPS = 6000;
const SEEDS = [1, 2, 3, 4, 5];

interface State {
  /** The numbers of all writes that the store has received, including overwritten ones. */
  readonly received: ReadonlySet<number>;
  readonly values: readonly { readonly number: number; readonly value: Uint8Array }[];
}

interface Session {
  /**
   * The next step: an operation begins, the store applies it, or the client receives the response.
   */
  next: "begin" | "apply" | "end";
  isWrite: boolean;
  value: Uint8Array | undefined;
  number: number;
  /**
   * The state that the last read returned, used as the context of a write; undefined before a read.
   */
  context: State | undefined;
  /** The writes that the oracle identified in the last read. */
  seen: ReturnType<StalenessOracle["endRead"]> | undefined;
  /** The state that the store returns to the read in progress. */
  found: State;
  /** The numbers of this session's own writes. */
  readonly own: Set<number>;
  /** The numbers of the writes that this session's reads have observed. */
  readonly read: Set<number>;
}

interface SimulationOptions {
  readonly keepsSiblings: boolean;
  /** The fraction of reads that a stale replica serves. */
  readonly staleFraction: number;
  readonly deleteFraction: number;
}

/** Simulates clients and a store, and counts the reads that violate each guarantee. */
class Simulation {
  readonly #random: Random;
  readonly #options: SimulationOptions;
  readonly #clock = { ns: 0, now: () => this.#clock.ns };
  readonly #sessions: readonly Session[];
  readonly #states: State[] = [{ received: new Set(), values: [] }];
  readonly oracle: StalenessOracle;
  /** The reads that violate read-your-writes, and those that violate monotonic reads. */
  readonly violations = { ownWritesMissed: 0, readsGoneBack: 0 };
  writes = 0;

  constructor(seed: number, options: SimulationOptions) {
    this.#random = new Random(seed);
    this.#options = options;
    this.oracle = new StalenessOracle(this.#clock, options.keepsSiblings);
    this.#sessions = Array.from({ length: CLIENTS + 1 }, () => ({
      ...({ next: "begin", isWrite: false, value: undefined, number: 0 } as const),
      context: undefined,
      seen: undefined,
      found: this.state,
      own: new Set<number>(),
      read: new Set<number>(),
    }));
    for (let step = 0; step < STEPS; step++) this.#runStep(step);
  }

  get state(): State {
    return this.#states.at(-1)!;
  }

  #runStep(step: number): void {
    this.#clock.ns += 1000;
    const client = step % SLOW_STEPS === 0 ? CLIENTS : this.#random.nextBelow(CLIENTS);
    const session = this.#sessions[client]!;
    if (session.next === "begin") this.#begin(client, session);
    else if (session.next === "apply") this.#apply(session);
    else this.#end(client, session);
    session.next = ({ begin: "apply", apply: "end", end: "begin" } as const)[session.next];
  }

  /** Every write follows a read, and replaces the values that the read returned. */
  #begin(client: number, session: Session): void {
    session.isWrite = session.context !== undefined && this.#random.nextDouble() < 0.7;
    if (!session.isWrite) {
      this.oracle.beginRead(client, 1, KEY);
      return;
    }
    const given = this.#random.nextDouble() < this.#options.deleteFraction ? undefined : VALUE;
    session.value = this.oracle.beginWrite(client, 1, KEY, given, session.seen);
    session.number = ++this.writes;
  }

  #apply(session: Session): void {
    const { state } = this;
    const { staleFraction, keepsSiblings } = this.#options;
    if (!session.isWrite) {
      const isStale = this.#random.nextDouble() < staleFraction;
      const earlier = this.#states[this.#random.nextBelow(this.#states.length)]!;
      session.found = isStale ? earlier : state;
      return;
    }
    const { number, value, context } = session;
    const kept = keepsSiblings
      ? state.values.filter((each) => !context!.received.has(each.number))
      : [];
    const values = value === undefined ? kept : [...kept, { number, value }];
    this.#states.push({ received: new Set([...state.received, number]), values });
  }

  #end(client: number, session: Session): void {
    const { found, own, read, isWrite } = session;
    if (isWrite) {
      this.oracle.endWrite(client);
      own.add(session.number);
      session.context = undefined;
      return;
    }
    session.seen = this.oracle.endRead(client, listValues(found));
    session.context = found;
    if ([...own].some((each) => !found.received.has(each))) this.violations.ownWritesMissed++;
    if ([...read].some((each) => !found.received.has(each))) this.violations.readsGoneBack++;
    for (const number of found.received) read.add(number);
  }
}

function listValues({ values }: State): Uint8Array[] {
  return values.map(({ value }) => value);
}

describe.each(SEEDS)("on one key that many clients write, seed %i", (seed) => {
  test.each([
    { keepsSiblings: true, deleteFraction: 0 },
    { keepsSiblings: true, deleteFraction: 0.2 },
    { keepsSiblings: false, deleteFraction: 0 },
    { keepsSiblings: false, deleteFraction: 0.2 },
  ])("a store that is never stale has no violations: %o", (options) => {
    const { oracle, state, writes } = new Simulation(seed, { ...options, staleFraction: 0 });
    expect(writes).toBeGreaterThan(500);
    for (const each of oracle.listWrittenKeys()) oracle.checkFinalValues(each, listValues(state));
    expect(oracle.computeStaleness()).toMatchObject({
      staleReads: 0,
      ownWritesMissed: 0,
      readsGoneBack: 0,
      // Acknowledged writes that the store lost.
      gone: 0,
    });
  });

  test("with siblings, the oracle counts exactly the reads that violate a guarantee", () => {
    const { oracle, violations } = new Simulation(seed, {
      keepsSiblings: true,
      staleFraction: 0.1,
      deleteFraction: 0,
    });
    expect(violations.ownWritesMissed).toBeGreaterThan(10);
    expect(violations.readsGoneBack).toBeGreaterThan(10);
    expect(oracle.computeStaleness()).toMatchObject(violations);
  });

  test("without siblings, the oracle counts most violations, and never too many", () => {
    const { oracle, violations } = new Simulation(seed, {
      keepsSiblings: false,
      staleFraction: 0.1,
      deleteFraction: 0,
    });
    const { ownWritesMissed, readsGoneBack } = oracle.computeStaleness();
    expect(ownWritesMissed).toBeLessThanOrEqual(violations.ownWritesMissed);
    expect(ownWritesMissed).toBeGreaterThan(violations.ownWritesMissed / 2);
    expect(readsGoneBack).toBeLessThanOrEqual(violations.readsGoneBack);
    expect(readsGoneBack).toBeGreaterThan(violations.readsGoneBack / 2);
  });
});
