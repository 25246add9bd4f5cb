// Writes the sentences that open the output of `--explain`: where each slower store spends its
// additional time, and which runs were too short to say.

import { markSubjects } from "../../analysis/bindings.ts";
import {
  buildComparisonSets,
  computeSpread,
  type Group,
  listReportSubjects,
} from "../../analysis/groups.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import { OPS_PER_SEC } from "../../analysis/metrics/metrics.ts";
import {
  type Activity,
  compareProfiles,
  NOTABLE_SHARE,
} from "../../analysis/profile-difference.ts";
import {
  chooseRankingMetric,
  computeSetVerdict,
  findDoubtfulLeads,
  findExclusionReason,
} from "../../analysis/verdict.ts";
import { formatFirstNames, formatNanoseconds, joinWithConjunction } from "../../format.ts";
import { type Profile, RELIABLE_SAMPLES_MIN } from "../../model/explanation.ts";
import type { Result } from "../../model/result.ts";
import { shortenStoreNames } from "../names/store-names.ts";

const ACTIVITY_NAMES: Readonly<Record<Activity, string>> = {
  script: "the engine's JavaScript",
  read: "reading files",
  write: "writing files",
  sync: "syncing files",
  native: "opaque native code",
  idle: "waiting for other threads, processes or I/O",
  engine: "the engine and its native code",
  gc: "garbage collection",
  harness: "the harness",
  cluster: "the cluster's code",
  loop: "the event loop",
  core: "waiting for a core",
};

/** Profiles explain a measured difference only if their own is within this factor of it. */
const AGREEMENT_FACTOR = 2;
/** These benchmarks read each record once, so only more records make them longer. */
const FULL_SCAN = /^read(?:seq|reverse)\b/;

/** Returns one warning that names all runs that were too short to profile, if there are any. */
export function describeShortProfiles(result: Result): string[] {
  const { explanations = [], command, choices, rows } = result;
  const short = explanations.filter(({ operationsNeeded }) => operationsNeeded !== undefined);
  if (short.length === 0) return [];
  const settings = [...Map.groupBy(short, ({ benchmark }) => FULL_SCAN.test(benchmark))].map(
    ([isScan, same]) => {
      const count = Math.max(...same.map(({ operationsNeeded }) => operationsNeeded!));
      const name = isScan ? "records" : "operations";
      if (command[1] === "run") return `"${name}: ${count}" in the experiment's workload`;
      return command[1] === "ycsb" ? `-p operationcount=${count}` : `--${name} ${count}`;
    },
  );
  const isLimited = short.some(({ row = -1 }) => rows[row]?.cutShortOf !== undefined);
  // `choose` and `start` have no such flag, and always profile for a second.
  const fix = choices
    ? "Repeat the command on an idle machine"
    : `Use ${settings.join(" and ")}${isLimited ? ", without a time limit" : ""}`;
  const names = formatFirstNames(short.map(({ label }) => label));
  return [`Warning: these runs were too short to profile: ${names}. ${fix}.`];
}

/** Returns a sentence for each store that was slower than the fastest of its comparison set. */
export function describeSlowdowns(result: Result): string[] {
  const profiles = new Map(
    result.explanations?.map(({ row = -1, profile }) => {
      const isReliable = (profile?.threads[0]?.sampleCount ?? 0) >= RELIABLE_SAMPLES_MIN;
      return [result.rows[row], isReliable ? profile : undefined];
    }),
  );
  const findProfile = ({ rows }: Group) => rows.map((row) => profiles.get(row)).find(Boolean);
  const subjects = markSubjects(shortenStoreNames(listReportSubjects([result], [""])));
  const verdicts = buildComparisonSets([result], subjects).map(computeSetVerdict);
  const doubtful = findDoubtfulLeads(verdicts);
  return verdicts.flatMap((verdict) => {
    const { set } = verdict;
    const { cores = 1, generators, faults } = set.groups[0]!.rows[0]!;
    // In these runs, something other than the profiled thread determines the time per operation.
    if (set.open || cores > 1 || generators || faults?.length) return [];
    const choice = new Map(Object.entries(result.choices ?? {})).get(set.benchmark);
    const metric = chooseRankingMetric(set, choice !== undefined);
    const [fastest, ...others] = set.groups
      .filter((group) => findExclusionReason(group, metric) === undefined)
      .sort((a, b) => readTimeNs(a, metric) - readTimeNs(b, metric));
    return others.flatMap((group) => {
      const pair = [group, fastest!] as const;
      // Native clients do not run on the profiled thread.
      if (pair.some(({ rows }) => rows[0]!.nativeClients !== undefined)) return [];
      const [slower, faster] = pair.map(findProfile);
      const [a, b] = pair.map(({ subject }) => subject.engine);
      // A race stops engines early, so only its own comparisons are valid for its rows.
      const outcome = choice ? undefined : verdict.compare(...pair)?.verdict;
      const isEqual = choice?.equal.some((names) => names.includes(a!) && names.includes(b!));
      if (!slower || !faster || isEqual || outcome === "equivalent") return [];
      if (readTimeNs(group, metric) === readTimeNs(fastest!, metric)) return [];
      const isEstablished = choice
        ? choice.pairs.some((each) => each.slower === a && each.faster === b)
        : outcome === "worse" && !doubtful.includes(verdict);
      return `${set.title}: ${describeSlowdown(pair, [slower, faster], metric, isEstablished)}`;
    });
  });
}

function readTimeNs({ rows }: Group, rate: Metric): number {
  return 1e9 / computeSpread(rows.map(rate.read))!.median;
}

function describeSlowdown(
  [slower, faster]: readonly [Group, Group],
  profiles: readonly [Profile, Profile],
  metric: Metric,
  isEstablished: boolean,
): string {
  const readExtraNs = (rate: Metric) => readTimeNs(slower, rate) - readTimeNs(faster, rate);
  const extraNs = readExtraNs(metric);
  const runningNs = readExtraNs(OPS_PER_SEC);
  const names = [slower.subject.name, faster.subject.name];
  const extra = `${formatNanoseconds(extraNs)} more per operation than ${names[1]}`;
  const clauses = [
    isEstablished ? `takes ${extra}` : `took ${extra} in these runs (not a verdict)`,
  ];
  const waitNs = extraNs - runningNs;
  if (Math.abs(waitNs) > NOTABLE_SHARE * extraNs) {
    const wait = `${formatNanoseconds(Math.abs(waitNs))} ${waitNs > 0 ? "longer" : "less"}`;
    const waits = isEstablished ? "waits" : "waited";
    clauses.push(`it ${waits} ${wait} for compactions and syncs after the run`);
  }
  if (runningNs > NOTABLE_SHARE * extraNs) clauses.push(describeParts(profiles, names, runningNs));
  return `${names[0]} ${clauses.join("; ")}.`;
}

function describeParts(
  profiles: readonly [Profile, Profile],
  names: readonly string[],
  measuredNs: number,
): string {
  const { extraNs, parts, isOpaque, lacksCores } = compareProfiles(...profiles);
  const caveat = lacksCores ? "; the cores were busy, which distorts the profiles" : "";
  if (extraNs < measuredNs / AGREEMENT_FACTOR || extraNs > measuredNs * AGREEMENT_FACTOR)
    return `the profiled runs did not reproduce that difference${caveat}`;
  const opaque = joinWithConjunction(names.filter((_, i) => isOpaque[i]));
  const list = (sign: number, word: string) => {
    const texts = parts
      .filter((part) => Math.sign(part.extraNs) === sign)
      .map(({ activity, extraNs: partNs, owner }) => {
        const text = `${formatNanoseconds(sign * partNs)} ${word} in ${ACTIVITY_NAMES[activity]}`;
        if (activity === "engine") return `${text} (the profiler cannot look into ${opaque})`;
        const location = [owner?.file, owner?.line].filter(Boolean).join(":");
        return owner ? `${text} (above all ${owner.name}, ${location})` : text;
      });
    return joinWithConjunction(texts);
  };
  const more = list(1, "more");
  const less = list(-1, "less");
  const detail = more
    ? `with ${more}${less && `, but ${less}`}`
    : "but each increase is within the sampling error";
  const difference = formatNanoseconds(extraNs);
  return `the profiles of the main thread differ by ${difference}, ${detail}${caveat}`;
}
