import { expect, test } from "vitest";
import {
  parseRequirements,
  type Requirement,
} from "../../../../../bench/methods/choose/choice/requirements.ts";
import type { EngineRecord } from "../../../../../bench/methods/choose/engine-record.ts";
import {
  formatTuning,
  formatTuningAnswer,
  formatTuningCells,
  getChosenCandidate,
} from "../../../../../bench/methods/choose/tuning/format-tuning.ts";
import {
  findOutcome,
  PROOF_ROUNDS_MAX,
  type Tuning,
  type TuningTask,
  tune,
} from "../../../../../bench/methods/choose/tuning/tuning.ts";
import type { EngineOptions } from "../../../../../engines/engine.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { toPlainText } from "../../../../../reports/text/layout/table.ts";
import { Random } from "../../../../../workloads/random.ts";
import { makeRow } from "../../../../reports/fixture.ts";
import { createHost } from "../../../../support/side-by-side.ts";

// Tuning has two stages. The first (`tried`) compares the defaults with each profile, which is a
// named group of settings. The second (`proof`) confirms the best candidate on freshly loaded
// stores. In each stage, `choice.starts` is the number of trials per candidate. The verdict
// "as-good" means that the defaults should be kept, and "not-proved" that tuning was interrupted
// before it could confirm a gain.

type Settings = EngineOptions["settings"];

const ROW: Row = {
  ...makeRow({ benchmark: "mix" }),
  perOperation: [],
  intervals: [],
  costs: { cpuNs: 1e6, engineMemoryBytes: 200 * 2 ** 20 },
};
const TRIAL_SECONDS = 3.5;

/** How a store behaves with a given set of settings. */
interface Behaviour extends Partial<Row> {
  /** The throughput, relative to that of the default settings. */
  readonly factor?: number;
  readonly failure?: string;
  readonly diskBytes?: number;
}

interface Scenario {
  /** The settings of each profile, by profile name. */
  readonly profiles: Readonly<Record<string, Settings>>;
  readonly behave: (settings: Settings, stage: string) => Behaviour;
  /** Draws the noise of one trial of a store, as a logarithm. */
  readonly noise?: (random: Random) => number;
  /** Draws the noise of one load, as a logarithm. All trials on the loaded store share it. */
  readonly loadNoise?: (random: Random) => number;
  readonly merge?: TuningTask["merge"];
  readonly seed?: number;
  readonly seconds?: number;
  /** The user's limits, as written after `--need`. */
  readonly need?: string;
  /** The number of the round in which Ctrl-C arrives, counted across all stages. */
  readonly interruptAt?: number;
}

function createNormalNoise(deviation: number): (random: Random) => number {
  return (random) => {
    const radius = Math.sqrt(-2 * Math.log(1 - random.nextDouble()));
    return deviation * radius * Math.cos(2 * Math.PI * random.nextDouble());
  };
}

/**
 * Runs the real tuning method on simulated trials, on a machine whose speed varies by a factor of
 * two. Repeated simulations use the seeds 1, 2, and so on.
 */
async function simulateTuning(scenario: Scenario) {
  const { behave, noise = createNormalNoise(0.01), loadNoise = () => 0, seed = 1, need } = scenario;
  const random = new Random(seed);
  const stop = new AbortController();
  const loads: string[][] = [];
  let nowNs = 0;
  let rounds = 0;
  const { scheduler } = createHost({ clock: { now: () => nowNs }, signal: stop.signal });
  const withStores: TuningTask["withStores"] = (stage, engines, use) => {
    loads.push(engines.map(({ name }) => name));
    const records: EngineRecord[] = engines.map((engine) => ({ engine, starts: [] }));
    const loadOffsets = records.map(() => loadNoise(random));
    const runRound = () => {
      if (++rounds === scenario.interruptAt) return stop.abort();
      const speed = 1000 * (1 + random.nextDouble());
      for (const [i, record] of records.entries()) {
        const {
          factor = 1,
          failure,
          diskBytes = 1000,
          ...row
        } = behave(record.engine.settings, stage);
        nowNs += TRIAL_SECONDS * 1e9;
        const opsPerSec = speed * factor * Math.exp(loadOffsets[i]! + noise(random));
        const stats = { ...row.stats, diskBytes };
        const rows = new Map([["mix", { ...ROW, opsPerSec, ...row, stats }]]);
        if (failure === undefined) record.starts.push({ rows });
        else record.failure = failure;
      }
    };
    return use({
      records,
      load: async () => {},
      sustain: async () => {},
      estimateRound: () => {
        const halfMs = 500 * TRIAL_SECONDS * records.length;
        return { measuredMs: halfMs, otherMs: halfMs };
      },
      runRounds: async (rule) => {
        await scheduler.run({ rule, planRound: () => [], onRound: runRound });
      },
    });
  };
  const tuning = await tune({
    base: { name: "e", engine: "e", settings: {} },
    profiles: Object.entries(scenario.profiles).map(([name, settings]) => {
      return { name, why: `${name} may help`, settings };
    }),
    ...(scenario.merge && { merge: scenario.merge }),
    workload: "mix",
    requirements: need === undefined ? [] : (parseRequirements(need) as Requirement[]),
    seconds: scenario.seconds ?? 120,
    signal: stop.signal,
    withStores,
  });
  return { tuning: tuning!, loads };
}

const EIGHT_PROFILES = Object.fromEntries([..."abcdefgh"].map((name) => [name, { [name]: true }]));

/** Returns a behaviour whose speed is the product of the factors of all settings that are set. */
function createSpeedModel(factors: Readonly<Record<string, number>>): Scenario["behave"] {
  return (settings) => {
    return { factor: Object.keys(settings).reduce((all, name) => all * (factors[name] ?? 1), 1) };
  };
}

/** The noise between trials on a quiet machine and on a noisy one (docs/results/verdicts.md). */
const QUIET = 0.08;
const NOISY = 0.2;

async function simulateTunings(count: number, deviation: number, gain: number, seconds = 120) {
  const noises = { noise: createNormalNoise(deviation), loadNoise: createNormalNoise(0.01) };
  const scenario = {
    ...noises,
    profiles: EIGHT_PROFILES,
    behave: createSpeedModel({ c: gain }),
    seconds,
  };
  const all = [];
  for (let seed = 1; seed <= count; seed++)
    all.push((await simulateTuning({ ...scenario, seed })).tuning);
  return all;
}

function computeFraction(
  answers: readonly Tuning[],
  isCounted: (profiles: readonly string[]) => boolean,
) {
  return (
    answers.filter((tuning) => isCounted(getChosenCandidate(tuning).profiles)).length /
    answers.length
  );
}

test.each([QUIET, NOISY])(
  "noise %f: at most 1 % of tunings pick a no-op profile",
  async (deviation) => {
    const answers = await simulateTunings(500, deviation, 1);
    expect(computeFraction(answers, ({ length }) => length > 0)).toBeLessThanOrEqual(0.01);
    // Without the confirmation stage, most tunings would pick one.
    const lucky = answers.filter(({ tried }) => {
      return tried.candidates.some(({ gain }) => (gain?.ratio ?? 1) > 1.05);
    });
    expect(lucky.length).toBeGreaterThan(250);
  },
);

test("a quiet machine finds a true 15 % gain in 80 % of tunings, in the default time", async () => {
  const answers = await simulateTunings(500, QUIET, 1.15);
  expect(computeFraction(answers, (names) => names.includes("c"))).toBeGreaterThanOrEqual(0.8);
  expect(
    computeFraction(answers, (names) => names.some((name) => name !== "c")),
  ).toBeLessThanOrEqual(0.01);
  expect(new Set(answers.map(({ tried }) => tried.choice.starts))).toEqual(new Set([4]));
  const proofs = answers.map(({ proof }) => proof?.choice.starts ?? 0);
  expect(Math.max(...proofs)).toBeLessThanOrEqual(PROOF_ROUNDS_MAX);
});

test("a noisy machine finds that gain as often, given the estimated --seconds", async () => {
  const first = await simulateTunings(100, NOISY, 1.15);
  const open = first.filter((tuning) => formatTuningAnswer(tuning).includes("varied by"));
  const suggestedSeconds = open.map(({ tried }) => tried.noise!.secondsNeeded);
  for (const [i, tuning] of open.entries()) {
    const needed = suggestedSeconds[i]!;
    const advice = needed < 900 ? `--seconds ${needed}` : "too small to resolve in 15 minutes";
    expect(formatTuningAnswer(tuning)).toContain(advice);
  }
  expect(suggestedSeconds.length).toBeGreaterThan(50);
  const seconds = suggestedSeconds.toSorted((a, b) => a - b)[suggestedSeconds.length >> 1]!;
  const answers = await simulateTunings(200, NOISY, 1.15, seconds);
  expect(computeFraction(answers, (names) => names.includes("c"))).toBeGreaterThanOrEqual(0.8);
});

test("winning profiles are combined and reloaded; in a conflict the faster one wins", async () => {
  const profiles = { a: { x: 1 }, b: { x: 2 }, c: { y: 1 }, same: { zBytes: 3072 } };
  const { tuning, loads } = await simulateTuning({
    profiles,
    behave: ({ x = 0, y }) => {
      return { factor: [1, 1.3, 1.5][Number(x)]! * (y ? 1.2 : 1), diskBytes: y ? 3072 : 2048 };
    },
  });
  expect(loads).toEqual([
    ["e", "e x=1", "e x=2", "e y=1", "e zBytes=3KiB"],
    ["e", "e x=2 y=1"],
  ]);
  expect(getChosenCandidate(tuning).gain!.ratio).toBeCloseTo(1.8, 1);
  expect(formatTuningAnswer(tuning).replaceAll("\u202f", " ").split(". ")).toEqual([
    expect.stringMatching(/^Recommended: profiles b and c, 1.8\d times as fast as the defaults/),
    "That is e x=2 y=1, measured again on freshly loaded stores",
    "These settings use 200 MiB of memory instead of 200 MiB, and " +
      "3.00 KiB on disk instead of 2.00 KiB.",
  ]);
});

test("a lead that freshly loaded stores do not reproduce is not recommended", async () => {
  const { tuning } = await simulateTuning({
    profiles: EIGHT_PROFILES,
    behave: ({ a }, stage) => ({ factor: a && stage === "profiles" ? 2 : 1 }),
    noise: createNormalNoise(0.001),
  });
  expect([tuning.verdict, getChosenCandidate(tuning).settings]).toEqual(["as-good", {}]);
  expect(formatTuningAnswer(tuning)).toMatch(
    /^On freshly loaded stores, profile a was .*: keep the defaults, since no profile is 5 %/,
  );
});

test("a significant gain below 5 % is ignored, and slower profiles are not retested", async () => {
  const singleProfile = { a: { a: true } };
  const small = await simulateTuning({
    profiles: singleProfile,
    behave: createSpeedModel({ a: 1.02 }),
    noise: createNormalNoise(1e-4),
  });
  expect(formatTuningAnswer(small.tuning)).toMatch(
    / was 1\.02 times .*: keep the defaults, since no profile is 5 % faster\.$/,
  );
  const slow = await simulateTuning({
    profiles: singleProfile,
    behave: createSpeedModel({ a: 0.5 }),
  });
  expect([slow.tuning.verdict, slow.loads.length]).toEqual(["as-good", 1]);
  expect([small.tuning, slow.tuning].map(findOutcome)).toEqual(["no-gain", "no-gain"]);
});

test("a wide interval is inconclusive, and the answer suggests a longer run", async () => {
  const scenario = {
    profiles: { a: { a: true } },
    behave: createSpeedModel({}),
    noise: createNormalNoise(NOISY),
  };
  const { tuning } = await simulateTuning(scenario);
  expect([tuning.verdict, findOutcome(tuning)]).toEqual(["as-good", "inconclusive"]);
  expect(formatTuningAnswer(tuning)).toMatch(
    /^[^.]* was .*: too close to call\. .* --seconds \d+\. .* trials of each/,
  );
  expect(formatTuningCells(tuning)[0]).toBe("inconclusive");
});

test("a confirmation stage without a gain does not rule out the other profiles", async () => {
  let rounds = 0;
  const { tuning } = await simulateTuning({
    profiles: { a: { a: true }, b: { b: true } },
    noise: createNormalNoise(0.001),
    behave: ({ a, b }, stage) => {
      if (b) return { factor: ++rounds % 2 === 0 ? 1.08 : 0.96 };
      return { factor: a && stage === "profiles" ? 2 : 1 };
    },
  });
  expect(tuning.proof!.candidates[1]!.gain!.verdict).toBe("equivalent");
  expect(formatTuningAnswer(tuning)).toMatch(
    /: too close to call\. .* would decide \(--seconds \d+\)\.$/,
  );
});

test("if every profile is excluded, the answer claims nothing about their speed", async () => {
  const behave = ({ a }: Settings) => (a ? { factor: 3, diskBytes: 5000 } : {});
  const { tuning } = await simulateTuning({
    profiles: { a: { a: true } },
    behave,
    need: "disk < 2 kB",
  });
  expect([tuning.verdict, findOutcome(tuning)]).toEqual(["as-good", "no-candidate"]);
  expect(formatTuningAnswer(tuning)).toBe(
    "No tuning profile remains to compare: keep the defaults.",
  );
});

test.each<[string, Behaviour]>([
  ["it cannot be opened", { failure: "it cannot be opened" }],
  ["it defers work", { factor: 3, compactionLeftBytes: 2 ** 30 }],
  ["it runs at a different durability", { factor: 3, stats: { durability: "group" } }],
  ["it does not meet disk < 2 kB", { factor: 3, diskBytes: 5000 }],
])("a profile is excluded with the reason: %s", async (reason, behaviour) => {
  const { tuning } = await simulateTuning({
    profiles: EIGHT_PROFILES,
    need: "disk < 2 kB",
    behave: ({ a, b }) => (a ? behaviour : { factor: b ? 1.5 : 1 }),
  });
  expect(getChosenCandidate(tuning).settings).toEqual({ b: true });
  expect(toPlainText(formatTuning(tuning, []))).toContain(`a (e a=true): ruled out: ${reason}`);
});

test("a profile is excluded if its files keep growing, not if they are just larger", async () => {
  let grownBytes = 1000;
  const behave = ({ a, b }: Settings) => {
    if (!a) return b ? { factor: 1.5, diskBytes: 9000 } : {};
    grownBytes += 200;
    return { factor: 3, diskBytes: grownBytes };
  };
  const { tuning } = await simulateTuning({ profiles: EIGHT_PROFILES, behave });
  expect(getChosenCandidate(tuning).settings).toEqual({ b: true });
  expect(toPlainText(formatTuning(tuning, []))).toContain(
    "ruled out: it defers work: its files grew",
  );
});

test("a profile whose files grow is kept while they are smaller than the defaults'", async () => {
  let grownBytes = 1000;
  const behave = ({ a }: Settings) => {
    if (!a) return { diskBytes: 20_000 };
    grownBytes = Math.min(19_000, grownBytes + 2000);
    return { factor: 3, diskBytes: grownBytes };
  };
  const { tuning } = await simulateTuning({ profiles: { a: { a: true } }, behave });
  expect(tuning.verdict).toBe("better");
});

test("profiles are ranked by throughput including compactions", async () => {
  const settled = { ms: 1000, opsPerSec: 100 };
  const behave = ({ a }: Settings) => (a ? { factor: 3, settled } : {});
  expect((await simulateTuning({ profiles: { a: { a: true } }, behave })).tuning.verdict).toBe(
    "as-good",
  );
});

test("if the winning profiles fail in combination, the fastest one is chosen", async () => {
  const { tuning } = await simulateTuning({
    profiles: EIGHT_PROFILES,
    behave: (settings) =>
      settings.a && settings.b ? { failure: "no" } : createSpeedModel({ a: 2, b: 3 })(settings, ""),
  });
  expect(getChosenCandidate(tuning).settings).toEqual({ b: true });
});

test("if the defaults violate a limit, a slower profile that meets it is recommended", async () => {
  const { tuning } = await simulateTuning({
    profiles: EIGHT_PROFILES,
    need: "disk < 2 kB",
    behave: ({ a }) => (a ? { factor: 0.8 } : { diskBytes: 5000 }),
  });
  expect(formatTuningAnswer(tuning)).toMatch(
    /^Recommended: profile a, .*\. The defaults do not meet disk < 2 kB\. That is e a=true,/,
  );
});

test("there is no recommendation if no profile could be measured", async () => {
  const behave = ({ a }: Settings) => (a ? { failure: "it cannot be opened" } : {});
  const { tuning } = await simulateTuning({ profiles: { a: { a: true } }, behave });
  expect(formatTuningAnswer(tuning)).toBe(
    "No recommendation: no profile could be compared with the defaults.",
  );
});

test("there is no recommendation if the defaults fail", async () => {
  const behave = ({ a }: Settings) => (a ? {} : { failure: "out of memory" });
  const { tuning } = await simulateTuning({ profiles: EIGHT_PROFILES, behave });
  expect(formatTuningAnswer(tuning)).toBe("No recommendation: the defaults failed: out of memory");
});

test.each([3, 7])(
  "Ctrl-C in round %i reports the results so far as unconfirmed",
  async (interruptAt) => {
    const { tuning } = await simulateTuning({
      profiles: EIGHT_PROFILES,
      behave: createSpeedModel({ a: 2 }),
      interruptAt,
    });
    expect([tuning.verdict, getChosenCandidate(tuning).settings]).toEqual(["not-proved", {}]);
    expect(formatTuningAnswer(tuning)).toMatch(/^Not confirmed.* profile a was \d/);
  },
);

test("Ctrl-C before the second round has ended yields no result", async () => {
  const { tuning } = await simulateTuning({
    profiles: EIGHT_PROFILES,
    behave: () => ({}),
    interruptAt: 2,
  });
  expect(tuning).toBeUndefined();
});

test("profiles of one setting are combined unless they change the same option", async () => {
  const split = ({ options = "" }: Settings) => String(options).split(";").filter(Boolean);
  const speeds: Record<string, number> = { "a=1": 2, "b=1": 1.5, "a=2": 1.3 };
  const { tuning } = await simulateTuning({
    profiles: { first: { options: "a=1" }, other: { options: "b=1" }, same: { options: "a=2" } },
    behave: (settings) => ({ factor: split(settings).reduce((all, x) => all * speeds[x]!, 1) }),
    merge: (base, changes) => {
      const byName = new Map([base, changes].flatMap(split).map((text) => [text[0], text]));
      return { options: [...byName.values()].join(";") };
    },
  });
  expect(getChosenCandidate(tuning).settings).toEqual({ options: "a=1;b=1" });
});
