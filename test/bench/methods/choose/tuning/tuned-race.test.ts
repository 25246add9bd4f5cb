import { expect, test } from "vitest";
import type { EngineRecord } from "../../../../../bench/methods/choose/engine-record.ts";
import {
  type TunedRaceTask,
  tuneAndRace,
} from "../../../../../bench/methods/choose/tuning/tuned-race.ts";
import type { EngineOptions } from "../../../../../engines/engine.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { buildTuningTable, listTuningReasons } from "../../../../../reports/text/choice/tunings.ts";
import { Random } from "../../../../../workloads/random.ts";
import { makeRow } from "../../../../reports/fixture.ts";
import { createHost } from "../../../../support/side-by-side.ts";

type Settings = EngineOptions["settings"];

const ROW: Row = { ...makeRow({ benchmark: "mix" }), perOperation: [], intervals: [] };
const TRIAL_SECONDS = 4;

interface Scenario {
  /** The rate of each engine's defaults, and the factor by which each profile changes it. */
  readonly engines: Readonly<Record<string, readonly [number, Record<string, number>?]>>;
  /** A further factor for a store, or the reason why it fails. */
  readonly change?: (settings: Settings, stage: string, engine: string) => number | string;
  /** The standard deviation of the logarithm of a trial. */
  readonly deviation?: number;
  readonly seed?: number;
}

/** Runs the real method on simulated trials, on a machine whose speed varies. */
async function simulate({ engines, change = () => 1, deviation = 0.01, seed = 1 }: Scenario) {
  const random = new Random(seed);
  const drawNormal = () => {
    const radius = Math.sqrt(-2 * Math.log(1 - random.nextDouble()));
    return radius * Math.cos(2 * Math.PI * random.nextDouble());
  };
  const { signal } = new AbortController();
  const stages: EngineRecord[][] = [];
  let nowNs = 0;
  const { scheduler } = createHost({ clock: { now: () => nowNs }, signal });
  const withStores: TunedRaceTask["withStores"] = (stage, stores, use) => {
    const records: EngineRecord[] = stores.map((engine) => ({ engine, starts: [] }));
    stages.push(records);
    let run = 0;
    const measure = (record: EngineRecord, kind: string, speed: number) => {
      const { engine, settings } = record.engine;
      const [rate, factors = {}] = engines[engine]!;
      const changed = change(settings, kind, engine);
      if (typeof changed === "string") return void (record.failure = changed);
      const factor = Object.keys(settings).reduce((all, name) => all * factors[name]!, changed);
      const opsPerSec = speed * rate * factor * Math.exp(deviation * drawNormal());
      nowNs += TRIAL_SECONDS * 1e9;
      return { rows: new Map([["mix", { ...ROW, run, opsPerSec }]]) };
    };
    const listRacing = () => records.filter(({ stopped, failure }) => !stopped && !failure);
    const runRound = () => {
      run++;
      const speed = 1 + 0.02 * random.nextDouble();
      for (const record of listRacing())
        record.starts.push(...[measure(record, stage, speed) ?? []].flat());
    };
    return use({
      records,
      load: async () => {},
      sustain: async (due) => {
        for (const each of due)
          each.sustained = { sample: measure(each, "sustained", 1), isCut: false };
      },
      estimateRound: () => {
        const halfMs = 500 * TRIAL_SECONDS * listRacing().length;
        return { measuredMs: halfMs, otherMs: halfMs };
      },
      runRounds: async (rule) => {
        await scheduler.run({ rule, planRound: () => [], onRound: runRound });
      },
    });
  };
  const race = await tuneAndRace({
    engines: Object.entries(engines).map(([name, [, factors = {}]]) => ({
      base: { name, engine: name, settings: {} },
      profiles: Object.keys(factors).map((each) => ({
        name: each,
        why: "",
        settings: { [each]: true },
      })),
    })),
    workload: "mix",
    requirements: [],
    seconds: 80,
    sustained: { seconds: 40, reservedMs: 0 },
    signal,
    withStores,
  });
  return { choice: race!.choice, stages };
}

const FIELD: Scenario["engines"] = {
  ours: [1500, { harmful: 0.8 }],
  theirs: [1000, { blobs: 1.6, levels: 1.25, harmful: 0.5 }],
  plain: [700],
};

test("an engine that loses with its defaults wins with its profiles", async () => {
  const { choice, stages } = await simulate({ engines: FIELD });
  expect(choice.answer.engines).toEqual(["theirs (tuned)"]);
  expect(choice.answer.text).toMatch(
    /^Recommended: theirs \(tuned\), 1\.3\d times as fast as ours/,
  );
  expect(choice.tunings![1]).toMatchObject({
    isGainConfirmed: true,
    tuned: { settings: { blobs: true, levels: true }, sustained: {} },
    defaults: { sustained: {} },
  });
  const rate = (text: string) => expect.stringMatching(`^${text}`);
  expect(buildTuningTable(choice)!.rows).toEqual([
    ["ours", rate("1\\.5"), "–", "–", "none of 1 won"],
    ["theirs", rate("1\\.0"), rate("2\\.0"), rate("(1\\.9|2\\.0)"), "blobs + levels: confirmed"],
    ["plain", rate("7"), "–", "–", "none tried"],
  ]);
  // The trials that selected the profiles do not rank the engines.
  const names = stages.at(-1)!.map(({ engine }) => engine.name);
  expect([stages.length, names]).toEqual([3, ["ours", "theirs", "theirs (tuned)", "plain"]]);
});

test("only the three fastest profiles get all rounds of the screening", async () => {
  const profiles = { a: 1.1, b: 1.2, c: 1.3, d: 1.4, e: 0.9 };
  const { stages } = await simulate({ engines: { many: [1000, profiles], plain: [700] } });
  expect(stages[0]!.map(({ starts }) => starts.length)).toEqual([4, 2, 4, 4, 4, 2]);
});

test("a gain that is gone on fresh stores is not used", async () => {
  const change = (settings: Settings, stage: string) =>
    settings.blobs && stage !== "profiles" ? 0.5 : 1;
  const { choice } = await simulate({ engines: FIELD, change });
  expect(choice.answer.engines).toEqual(["ours"]);
  expect(choice.tunings![1]).toMatchObject({ best: "theirs", isGainConfirmed: false });
});

test("settings that fall in their sustained run are ruled out, with the reason", async () => {
  const change = (settings: Settings, stage: string) =>
    settings.blobs && stage === "sustained" ? 0.3 : 1;
  const { choice } = await simulate({ engines: FIELD, change });
  expect(choice.answer.engines).toEqual(["ours"]);
  expect(choice.tunings![1]).toMatchObject({ best: "theirs", isGainConfirmed: false });
  expect(listTuningReasons(choice, false)).toEqual([
    expect.stringMatching(/^theirs with blobs.*: ruled out: its rate fell/),
  ]);
});

test("profiles that fail together are replaced by the fastest of them", async () => {
  const change = ({ blobs, levels }: Settings) => (blobs && levels ? "they conflict" : 1);
  const { choice } = await simulate({ engines: FIELD, change });
  expect(choice.tunings![1]).toMatchObject({
    isGainConfirmed: true,
    tuned: { profiles: ["blobs"] },
  });
});

test.each(["profiles", "sustained"])(
  "an engine whose defaults fail in %s is ranked tuned",
  async (at) => {
    const engines = { ours: [1000], theirs: [1001, { blobs: 2 }] } as const;
    const change = (settings: Settings, stage: string, engine: string) => {
      return engine === "theirs" && !settings.blobs && (at === "profiles" || stage === at)
        ? "no memory"
        : 1;
    };
    const { choice } = await simulate({ engines, change });
    expect(choice.answer.engines).toEqual(["theirs (tuned)"]);
    expect(buildTuningTable(choice)!.rows[1]!.at(-1)).toBe("blobs: needed");
    expect(listTuningReasons(choice, false)).toEqual([
      "theirs without profiles: ruled out: no memory.",
    ]);
  },
);

const NEUTRAL = Object.fromEntries([..."abcdef"].map((name) => [name, 1]));
const listSeeds = (length: number) => Array.from({ length }, (_, i) => i + 1);

test("among equal engines and profiles, a gain or a winner is rarely claimed", async () => {
  const engines = Object.fromEntries([..."wxyz"].map((name) => [name, [1000, NEUTRAL] as const]));
  const claims = { gains: [] as number[], winners: [] as number[] };
  for (const seed of listSeeds(200)) {
    const { choice } = await simulate({ engines, deviation: 0.12, seed });
    if (choice.tunings!.some(({ isGainConfirmed }) => isGainConfirmed)) claims.gains.push(seed);
    if (choice.pairs.length > 0) claims.winners.push(seed);
  }
  expect(claims.gains.length, `seeds ${claims.gains}`).toBeLessThanOrEqual(4);
  expect(claims.winners.length, `seeds ${claims.winners}`).toBeLessThanOrEqual(2);
});

test("the faster store represents an engine even if its gain is not significant", async () => {
  const engines = { ours: [1150], theirs: [1000, { blobs: 1.15 }] } as const;
  const outcomes = new Set<string>();
  for (const seed of listSeeds(30)) {
    const { choice } = await simulate({ engines, deviation: 0.12, seed });
    const { tuned, best } = choice.tunings![1]!;
    if (tuned?.gain?.verdict !== "inconclusive" || tuned.gain.ratio < 1.1) continue;
    outcomes.add(`${best}, ${buildTuningTable(choice)!.rows[1]!.at(-1)}`);
  }
  expect([...outcomes]).toEqual(["theirs (tuned), blobs: gain not shown"]);
});
