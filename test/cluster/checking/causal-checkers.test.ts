// Runs the checkers on generated histories of a store that keeps siblings. Correct histories must
// pass every checker, and each injected fault must be detected by the checker responsible for it.

import { describe, expect, test } from "vitest";
import type { HistoryEvent } from "../../../cluster/checking/history.ts";
import { checkLostWrites, type ReplicaState } from "../../../cluster/checking/lost-writes.ts";
import { checkRegular } from "../../../cluster/checking/regular.ts";
import { checkSessions } from "../../../cluster/checking/sessions.ts";
import { checkSiblings } from "../../../cluster/checking/siblings.ts";
import { Random } from "../../../workloads/random.ts";
import {
  type CausalHistory,
  generateCausalHistory,
  REPLICAS,
  replaceReadResult,
} from "./causal-generate.ts";

const COUNT = process.env.RINGBENCH_NIGHTLY === "1" ? 10_000 : 400;

function generateHistory(seed: number, random: Random, deletes = seed % 2 === 0): CausalHistory {
  const sizes = { operations: 12 + (seed % 30), sessions: 2 + (seed % 5), keys: 1 + (seed % 2) };
  return generateCausalHistory(random, { ...sizes, deletes });
}

/**
 * Injects a fault into COUNT histories, and expects each to be detected. `inject` returns whether
 * the checker detected the fault, or undefined if the history cannot contain that fault.
 */
function expectFaultDetected(
  inject: (history: CausalHistory, random: Random) => boolean | undefined,
  name: string,
): void {
  let injectedCount = 0;
  for (let seed = 1; injectedCount < COUNT; seed++) {
    expect(seed, `${name}: the fault can be injected into too few histories`).toBeLessThan(
      20 * COUNT,
    );
    const random = new Random(seed);
    const isDetected = inject(generateHistory(seed, random, false), random);
    if (isDetected === undefined) continue;
    injectedCount++;
    expect(isDetected, `${name}, seed ${seed}`).toBe(true);
  }
}

function pick<T>(items: readonly T[], random: Random): T | undefined {
  return items.length === 0 ? undefined : items[random.nextBelow(items.length)];
}

/**
 * Picks a get, and an old state of its key that is missing a put acknowledged before the get began.
 * With `sameSession`, the put must be from the get's session.
 */
function pickStaleResult(history: CausalHistory, random: Random, sameSession: boolean) {
  const candidates: { end: number; siblings: string[] }[] = [];
  for (const { event, call, end } of history.completed) {
    if (event.f !== "get") continue;
    const before = history.completed.filter((other) => {
      const isOwn = !sameSession || other.event.session === event.session;
      return (
        other.version !== undefined && other.event.key === event.key && other.end < call && isOwn
      );
    });
    for (const state of history.states.get(event.key)!) {
      const seen = new Set(state.flatMap(({ past }) => [...past]));
      if (before.every(({ version }) => seen.has(version!.value))) continue;
      candidates.push({ end, siblings: state.map(({ value }) => value) });
    }
  }
  return pick(candidates, random);
}

describe(`${COUNT} correct histories`, () => {
  test("pass every checker", () => {
    const checked = { regular: 0, sessions: 0, siblings: 0, lost: 0 };
    for (let seed = 1; seed <= COUNT; seed++) {
      const { events, final } = generateHistory(seed, new Random(seed));
      const regular = checkRegular(events, { values: "siblings" });
      const sessions = checkSessions(events);
      const siblings = checkSiblings(events, { final });
      const lost = checkLostWrites(events, { conflicts: "siblings", final });
      const all = [regular, sessions, siblings, lost];
      expect(
        all.flatMap(({ violations }) => violations),
        `seed ${seed}`,
      ).toEqual([]);
      expect(lost.lostUpdates).toBe(0);
      checked.regular += regular.operations;
      checked.sessions += Object.values(sessions.guarantees).every((item) => item.checked > 0)
        ? 1
        : 0;
      checked.siblings += siblings.operations;
      checked.lost += lost.operations;
    }
    for (const operations of Object.values(checked)) expect(operations).toBeGreaterThan(COUNT / 2);
  });
});

describe(`in ${COUNT} histories with an injected fault`, () => {
  test("the regularity checker detects a stale read", () => {
    expectFaultDetected((history, random) => {
      const stale = pickStaleResult(history, random, false);
      if (stale === undefined) return undefined;
      const events = replaceReadResult(history, stale.end, stale.siblings);
      return checkRegular(events, { values: "siblings" }).violations.length > 0;
    }, "stale read");
  });

  test("the session checker detects a get that misses its session's own write", () => {
    expectFaultDetected((history, random) => {
      const stale = pickStaleResult(history, random, true);
      if (stale === undefined) return undefined;
      const events = replaceReadResult(history, stale.end, stale.siblings);
      return checkSessions(events).guarantees["read-your-writes"].violated > 0;
    }, "missed own write");
  });

  test("the session checker detects a get that misses a value read earlier", () => {
    expectFaultDetected((history, random) => {
      const found: { end: number; siblings: string[] }[] = [];
      for (const { event, call, end } of history.completed) {
        const { key, session, f } = event;
        const earlier = history.completed.filter((other) => {
          const same = other.event.key === key && other.event.session === session;
          return same && other.event.f === "get" && other.end < call;
        });
        const seen = earlier.flatMap((other) => [...(other.event.siblings ?? [])]);
        if (f !== "get" || seen.length === 0) continue;
        found.push({ end, siblings: [] });
      }
      const fault = pick(found, random);
      if (fault === undefined) return undefined;
      const events = replaceReadResult(history, fault.end, fault.siblings);
      return checkSessions(events).guarantees["monotonic-reads"].violated > 0;
    }, "missed value of an earlier get");
  });

  test("the lost-write checker detects an acknowledged sibling missing from a replica", () => {
    expectFaultDetected((history, random) => {
      const acknowledged = new Set(history.completed.map(({ version }) => version?.value));
      const lost = pick(
        [...history.final].flatMap(([key, replicas]) =>
          replicas[0]!.siblings
            .filter((value) => acknowledged.has(value))
            .map((value) => ({ key, value })),
        ),
        random,
      );
      if (lost === undefined) return undefined;
      const { key, value } = lost;
      const replicaIndex = random.nextBelow(REPLICAS.length);
      const final = new Map<string, ReplicaState[]>(history.final);
      final.set(
        key,
        final.get(key)!.map((state, i) => {
          const siblings = state.siblings.filter((item) => i !== replicaIndex || item !== value);
          return { ...state, siblings };
        }),
      );
      const options = { conflicts: "siblings", final } as const;
      const { violations } = checkLostWrites(history.events, options);
      return violations.some(({ message }) => message.includes(value));
    }, "lost sibling");
  });

  test("the sibling checker detects a value returned with the value that overwrote it", () => {
    expectFaultDetected((history, random) => {
      const events = corruptSiblings(history, random, (values, overwritten) => [
        ...values,
        overwritten,
      ]);
      return events && checkSiblings(events).violations.length > 0;
    }, "overwritten sibling");
  });

  test.each([
    ["a duplicate value", (values: readonly string[]) => [...values, values[0]!]],
    ["a value that was never written", (values: readonly string[]) => [...values, "phantom"]],
  ])("the sibling checker detects %s", (name, change) => {
    expectFaultDetected((history, random) => {
      const events = corruptSiblings(history, random, change);
      return events && checkSiblings(events).violations.length > 0;
    }, name);
  });

  test("the sibling checker detects an overwritten value that reappears on a replica", () => {
    expectFaultDetected((history, random) => {
      const puts = history.completed.filter(({ version }) => version && version.past.size > 1);
      const put = pick(puts, random);
      if (put === undefined) return undefined;
      const { value, past } = put.version!;
      const resurrected = [...past].find((item) => item !== value)!;
      const final = new Map<string, ReplicaState[]>(history.final);
      final.set(put.event.key, [{ replica: "n1", siblings: [resurrected] }]);
      return checkSiblings(history.events, { final }).violations.length > 0;
    }, "resurrection");
  });
});

/**
 * Corrupts the result of one get. `change` receives the returned values, and a value that one of
 * them overwrote.
 */
function corruptSiblings(
  history: CausalHistory,
  random: Random,
  change: (values: readonly string[], overwritten: string) => readonly string[],
): HistoryEvent[] | undefined {
  const candidates: { end: number; values: readonly string[]; overwritten: string }[] = [];
  for (const { event, end } of history.completed) {
    const values = event.siblings ?? [];
    const versions = history.states.get(event.key)!.flat();
    for (const { value, past } of versions) {
      const overwritten = [...past].find((item) => item !== value);
      if (values.includes(value) && overwritten !== undefined)
        candidates.push({ end, values, overwritten });
    }
  }
  const item = pick(candidates, random);
  return item && replaceReadResult(history, item.end, change(item.values, item.overwritten));
}
