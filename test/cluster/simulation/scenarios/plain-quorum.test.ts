import { describe, expect, test } from "vitest";
import type { HistoryEvent } from "../../../../cluster/checking/history.ts";
import { checkLinearizability } from "../../../../cluster/checking/linearizability.ts";
import { checkRegular } from "../../../../cluster/checking/regular.ts";
import { plainQuorum } from "../../../../cluster/simulation/scenarios/plain-quorum.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

describe("the scenario of strict quorums without read repair", () => {
  test("has regular semantics in every seed, but one key is not linearizable", async () => {
    const histories: HistoryEvent[][] = [];
    const seeds = upTo(isNightly ? 200 : 3);
    const { violations, measures, checked } = await runScenario(plainQuorum, {
      seeds,
      minutes: isNightly ? 1 : 0.1,
      onSeed: (_seed, { history }) => {
        // One scripted write of this key reaches only one replica.
        histories.push(history.filter(({ key }) => key === "half-written"));
      },
    });
    expect(violations.map(({ seed, message }) => `seed ${seed}: ${message}`)).toEqual([]);
    expect(checked.regular).toBeGreaterThan(60 * seeds.length);
    const { linearizable } = plainQuorum.computeMetrics!(measures.counts!) as Record<
      string,
      Record<string, number>
    >;
    expect(linearizable!.notLinearizable).toBeGreaterThanOrEqual(seeds.length);
    expect(linearizable!.linearizable).toBeGreaterThan(2 * seeds.length);
    for (const [i, keyHistory] of histories.entries()) {
      const label = `seed ${seeds[i]}`;
      const { linearizable: isLinearizable } = checkLinearizability(keyHistory, {
        model: "register",
      });
      expect(isLinearizable, label).toBe(false);
      expect(checkRegular(keyHistory, { values: "one" }).violations, label).toEqual([]);
      const read = keyHistory.filter(({ f, type }) => f === "get" && type === "ok");
      // A value is "session:number". The reads return the old value, the new one, and the old one
      // again.
      expect(read.slice(0, 3).map(({ value }) => value)).toEqual(["s4:1", "s4:2", "s4:1"]);
    }
  });

  // The bugs: a read returns the response of a single replica; a digest is treated as if it
  // contained the versions; a write is acknowledged by one replica only.
  test.each(
    isNightly ? ["read-first-answer", "digest-as-data", "ack-after-one"] : ["read-first-answer"],
  )("catches the planted bug %s", async (planted) => {
    const options = { seeds: isNightly ? upTo(10) : [2], minutes: 0.3, planted };
    const { violations } = await runScenario(plainQuorum, options);
    expect(violations.map(({ checker }) => checker)).toContain("regular");
  });
});
