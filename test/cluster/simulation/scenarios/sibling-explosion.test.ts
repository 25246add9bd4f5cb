import { describe, expect, test } from "vitest";
import type { HistoryEvent } from "../../../../cluster/checking/history.ts";
import { siblingExplosion } from "../../../../cluster/simulation/scenarios/sibling-explosion.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

/** Returns the numbers put in the dvv run, and checks that the expected client put each one. */
function listPutNumbers(history: readonly HistoryEvent[]): number[] {
  const numbers: number[] = [];
  for (const { type, key, value, session } of history) {
    if (type !== "invoke" || key !== "dvv/set" || typeof value !== "string") continue;
    const number = Number(value.split(",").at(-1));
    expect(`dvv/s${number % 2}`).toBe(session);
    numbers.push(number);
  }
  return numbers;
}

describe("the scenario of sibling explosion", () => {
  test("dvv keeps two siblings, vector clocks one per put, and lww loses values", async () => {
    const seeds = upTo(isNightly ? 50 : 1);
    const numbers: number[] = [];
    const { violations, measures, digest } = await runScenario(siblingExplosion, {
      seeds,
      minutes: 1,
      onSeed: (seed, { history }) => {
        if (seed === 1) numbers.push(...listPutNumbers(history));
      },
    });
    expect(violations).toEqual([]);
    // Each put adds one number to a set. `numbers` counts the distinct numbers that remain at the
    // end.
    const metrics = siblingExplosion.computeMetrics!(measures.counts!);
    expect(metrics).toMatchObject({
      dvv: { puts: 99, siblings: 2, numbers: 99 },
      "vector-clock": { puts: 99, siblings: 99, numbers: 99 },
      lww: { puts: 99, siblings: 1 },
    });
    const { lww } = metrics as Record<string, Record<string, number>>;
    expect(lww!.numbers).toBeLessThan(99);
    const again = await runScenario(siblingExplosion, { seeds, minutes: 1 });
    expect(again.digest).toBe(digest);
    // Each number from 0 to 98 was put once.
    expect(numbers.slice(0, 4)).toEqual([0, 1, 98, 97]);
    expect(numbers.sort((a, b) => a - b)).toEqual(Array.from({ length: 99 }, (_, i) => i));
  });

  test("a bug that ignores the write context causes an explosion with dvv too", async () => {
    const planted = "context-ignored";
    const { violations } = await runScenario(siblingExplosion, { seeds: [1], minutes: 1, planted });
    expect(violations.find(({ checker }) => checker === "explosion")?.message).toBe(
      "dvv: after 99 puts, 99 siblings with 99 distinct numbers " +
        "remain, expected 2 siblings with 99 numbers",
    );
    expect(violations.map(({ checker }) => checker)).toContain("siblings");
  });
});
