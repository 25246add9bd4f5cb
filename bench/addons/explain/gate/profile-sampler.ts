// Collects the profiles of two versions: one process per sample, with the versions alternating.

import fs from "node:fs";
import path from "node:path";
import { buildComparisonSets, listReportSubjects } from "../../../../reports/analysis/groups.ts";
import type { Explanation, Profile } from "../../../../reports/model/explanation.ts";
import type { Result } from "../../../../reports/model/result.ts";
import type { VersionCommands } from "../../../methods/gate/prepare-ab-test.ts";
import type { Side } from "../../../methods/gate/round.ts";
import { runVersion } from "../../../methods/gate/versions.ts";
import type { Sample, SampleSet } from "./suspects.ts";

interface SamplerOptions {
  readonly versions: VersionCommands;
  readonly hasInlining: boolean;
  /** The stores and benchmarks to keep, named as in `MetricRuns.of`; undefined keeps all. */
  readonly subjects: ReadonlySet<string> | undefined;
  readonly signal: AbortSignal;
}

export class ProfileSampler {
  readonly #options: SamplerOptions;
  readonly #sets = new Map<string, Record<Side, Sample[]>>();
  /** For each label, why a run has no profile. */
  readonly #problems = new Map<string, string>();
  #pairCount = 0;
  #hasShortRuns = false;

  constructor(options: SamplerOptions) {
    this.#options = options;
  }

  get pairCount(): number {
    return this.#pairCount;
  }

  /** Whether a run had too few samples for a reliable profile, or for any. */
  get hasShortRuns(): boolean {
    return this.#hasShortRuns;
  }

  /**
   * The sets that have a profile from every run. Without the runs that were too short, a set would
   * be biased towards slow runs.
   */
  get sets(): SampleSet[] {
    return [...this.#sets]
      .filter(([, { base, head }]) => Math.min(base.length, head.length) === this.#pairCount)
      .map(([label, samples]) => ({ label, ...samples }));
  }

  /** Sentences on the stores and workloads that have no set. */
  get problems(): string[] {
    return [...this.#problems].map(([label, reason]) => `${label} was not profiled. ${reason}`);
  }

  /**
   * Profiles each version once, in the order base, head, head, base. Adds nothing if interrupted.
   *
   * @throws GateError GATE_RUN when a run fails
   */
  async addPair(): Promise<void> {
    const order: Side[] = this.#pairCount % 2 === 0 ? ["base", "head"] : ["head", "base"];
    const pair: [Side, Explanation[]][] = [];
    for (const side of order) {
      const result = await this.#run(side);
      if (result === undefined) return;
      pair.push([side, selectExplanations(result, this.#options.subjects)]);
    }
    this.#pairCount++;
    for (const [side, explanations] of pair) {
      for (const { label, profile, counters, notes, operationsNeeded } of explanations) {
        if (operationsNeeded !== undefined) this.#hasShortRuns = true;
        if (profile === undefined) {
          this.#problems.set(label, notes.join(" "));
          continue;
        }
        const set = this.#sets.getOrInsert(label, { base: [], head: [] });
        set[side].push({ profile: this.#unifyFiles(profile, side), counters });
      }
    }
  }

  #run(side: Side): Promise<Result | undefined> {
    const { versions, hasInlining, signal } = this.#options;
    const flags = ["--explain", ...(hasInlining ? [] : ["--explain-inlining", "off"])];
    const version = versions[side];
    return runVersion({ ...version, args: [...version.args, ...flags], signal, side });
  }

  /**
   * Gives a file the same path in both versions. Base may lie inside the folder of head and use its
   * packages, so a file of one version may also lie in the folder of the other.
   */
  #unifyFiles(profile: Profile, side: Side): Profile {
    const { base, head } = this.#options.versions;
    const dirs = { base: fs.realpathSync(base.dir), head: fs.realpathSync(head.dir) };
    const roots = Object.values(dirs).sort((a, b) => b.length - a.length);
    const functions = profile.functions.map((entry) => {
      if (entry.file === undefined || /^[a-z]+:/.test(entry.file)) return entry;
      const file = path.resolve(dirs[side], entry.file);
      const root = roots.find((dir) => file.startsWith(`${dir}${path.sep}`));
      return { ...entry, file: root === undefined ? file : path.relative(root, file) };
    });
    return { ...profile, functions };
  }
}

function selectExplanations(result: Result, subjects: SamplerOptions["subjects"]): Explanation[] {
  const { explanations = [], rows } = result;
  if (subjects === undefined) return explanations;
  const sets = buildComparisonSets([result], listReportSubjects([result], [""]));
  const wanted = sets.flatMap(({ title, groups }) =>
    groups.flatMap((group) => (subjects.has(`${group.subject.name} ${title}`) ? group.rows : [])),
  );
  return explanations.filter(({ row, engine, benchmark }) =>
    row === undefined
      ? wanted.some((other) => other.engine === engine && other.benchmark === benchmark)
      : wanted.includes(rows[row]!),
  );
}
