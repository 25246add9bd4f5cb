// Explains a regression: profiles both versions, and names the functions and counters that rose.
//
// Steps:
//  1. Take 8 profiles of each version, and test them (suspects.ts). If there is no suspect yet but
//     a likely one, take 4 more and test again. Each test gets half of the allowed error.
//  2. Profile again with inlining off, to find the inlined callees of the suspects.
//  3. A function that V8 inlines in only some processes can escape step 1. If a confirmed
//     regression has no suspect, the profiles without inlining are therefore tested too.

import fs from "node:fs";
import path from "node:path";
import { formatDuration } from "../../../../reports/format.ts";
import type { GateExplanation, GateSuspect } from "../../../../reports/model/commands/gate.ts";
import { systemTimer } from "../../../measure/time/timer.ts";
import { hasFlag } from "../../../methods/gate/alternation/run-length.ts";
import { addTimeLimit } from "../../../methods/gate/alternation/shared-core.ts";
import type { VersionCommands } from "../../../methods/gate/prepare-ab-test.ts";
import { ProfileSampler } from "./profile-sampler.ts";
import {
  type Findings,
  findSuspects,
  type Rise,
  resolveInlining,
  type SampleSet,
} from "./suspects.ts";

const PAIRS = 8;
const PAIRS_MAX = 12;
/** Locating a proven rise needs less evidence than proving it. */
const CALLEE_PAIRS = 5;
/** With fewer pairs no rise can be proven, so "no function differs" would be misleading. */
const TESTED_PAIRS_MIN = 7;
/** The error of one test. Equal versions take at most two. */
const ALPHA = 0.005;
const SUSPECTS_MAX = 3;
const TIME_LIMIT_MS = 10 * 60_000;

interface ExplanationOptions {
  readonly versions: VersionCommands;
  /** The stores and benchmarks that regressed, as in `MetricRuns.of`; the default is all. */
  readonly subjects?: ReadonlySet<string> | undefined;
  /** Whether a regression is already proven, which allows step 3. */
  readonly hasRegressed?: boolean;
  readonly signal?: AbortSignal;
  readonly timeLimitMs?: number;
  /** Is called before each pair of runs. */
  readonly onProgress?: (text: string, fraction: number) => void;
}

export interface ExplainedVersions {
  readonly explanation: GateExplanation;
  /** The profiles that were tested, for a flame graph. */
  readonly sets: readonly SampleSet[];
}

/** Never rejects because of a run: a failure, the time limit or an interrupt becomes a note. */
export async function explainVersions(options: ExplanationOptions): Promise<ExplainedVersions> {
  const { timeLimitMs = TIME_LIMIT_MS } = options;
  const timeout = new AbortController();
  const cancel = systemTimer.after(timeLimitMs * 1e6, () => {
    timeout.abort();
  });
  try {
    const signal = AbortSignal.any([timeout.signal, ...(options.signal ? [options.signal] : [])]);
    const describeStop = () =>
      timeout.signal.aborted
        ? `Profiling reached its limit of ${formatDuration(timeLimitMs)}; use shorter runs.`
        : "Profiling was interrupted.";
    return await new Investigation(options, signal, describeStop).run();
  } finally {
    cancel();
  }
}

const LENGTH_FLAG = /^--(?:operations|time)(?:=|$)/;

/** Replaces the length that the user or the gate chose for measuring with one for a profile. */
function extendRuns(args: readonly string[]): readonly string[] {
  const isLength = (arg: string, index: number) =>
    LENGTH_FLAG.test(arg) || ["--operations", "--time"].includes(args[index - 1]!);
  return addTimeLimit(args.filter((arg, index) => !isLength(arg, index)));
}

class Investigation {
  readonly #options: ExplanationOptions;
  readonly #signal: AbortSignal;
  readonly #describeStop: () => string;
  readonly #notes: string[] = [];
  #versions: ExplanationOptions["versions"];
  #hasStopped = false;

  constructor(options: ExplanationOptions, signal: AbortSignal, describeStop: () => string) {
    this.#options = options;
    this.#signal = signal;
    this.#describeStop = describeStop;
    this.#versions = options.versions;
  }

  async run(): Promise<ExplainedVersions> {
    const sampler = await this.#startSampler();
    await this.#sample(sampler, PAIRS);
    if (sampler.pairCount < TESTED_PAIRS_MIN || sampler.sets.length === 0) {
      const notes = [...this.#notes, ...sampler.problems];
      if (notes.length === 0) notes.push("The runs of the two versions have no profile in common.");
      const nothing = { samples: sampler.pairCount, suspects: [], counters: [], notes };
      return { explanation: { outcome: "not profiled", ...nothing }, sets: [] };
    }
    let findings = findSuspects(sampler.sets, ALPHA);
    if (findings.suspects.length === 0 && findings.isUndecided) {
      await this.#sample(sampler, PAIRS_MAX);
      findings = findSuspects(sampler.sets, ALPHA);
    }
    const rises = await this.#examineInlining(findings);
    const suspects = rises.slice(0, SUSPECTS_MAX).map((rise) => this.#toSuspect(rise));
    const explanation: GateExplanation = {
      outcome: suspects.length + findings.counters.length > 0 ? "found" : "no difference",
      samples: sampler.pairCount,
      suspects,
      counters: findings.counters,
      ...(suspects.length === 0 && findings.isUndecided && { isUndecided: true as const }),
      notes: [...sampler.problems, ...this.#notes],
    };
    return { explanation, sets: sampler.sets };
  }

  /** Takes the first pair, and starts again with longer runs if it was too short for a profile. */
  async #startSampler(): Promise<ProfileSampler> {
    const sampler = this.#createSampler(true);
    await this.#sample(sampler, 1, PAIRS);
    const { base, head } = this.#versions;
    const canExtend = head.args[0] === "engines" && !hasFlag(head.args, "trace");
    if (!sampler.hasShortRuns || !canExtend) return sampler;
    this.#versions = {
      base: { ...base, args: extendRuns(base.args) },
      head: { ...head, args: extendRuns(head.args) },
    };
    return this.#createSampler(true);
  }

  async #examineInlining({ suspects }: Findings): Promise<readonly Rise[]> {
    const sampler = this.#createSampler(false);
    if (suspects.some(({ kind }) => kind === "function")) {
      await this.#sample(sampler, CALLEE_PAIRS, CALLEE_PAIRS, " without inlining");
      if (sampler.pairCount === CALLEE_PAIRS) return resolveInlining(suspects, sampler.sets);
      this.#notes.push("The time of a suspect may include functions that V8 inlined into it.");
    } else if (suspects.length === 0 && this.#options.hasRegressed) {
      await this.#sample(sampler, PAIRS, PAIRS, " without inlining");
      const found = findSuspects(sampler.sets, ALPHA).suspects;
      if (found.length > 0) this.#notes.push("The suspects were found with inlining off.");
      return found;
    }
    return suspects;
  }

  #createSampler(hasInlining: boolean): ProfileSampler {
    const { subjects } = this.#options;
    const versions = this.#versions;
    const signal = this.#signal;
    return new ProfileSampler({ versions, hasInlining, subjects, signal });
  }

  async #sample(sampler: ProfileSampler, pairs: number, shown = pairs, mode = ""): Promise<void> {
    try {
      while (!this.#hasStopped && sampler.pairCount < pairs) {
        if (sampler.pairCount > 0 && sampler.sets.length === 0) return;
        const text = `profiling${mode}, run ${sampler.pairCount + 1} of ${shown} per version`;
        this.#options.onProgress?.(text, sampler.pairCount / shown);
        await sampler.addPair();
        if (this.#signal.aborted) this.#stop(this.#describeStop());
      }
    } catch (error) {
      this.#stop(`Profiling stopped: ${(error as Error).message}.`);
    }
  }

  #stop(note: string): void {
    this.#hasStopped = true;
    this.#notes.push(note);
  }

  #toSuspect({ key: _, addedShare: __, ...rise }: Rise): GateSuspect {
    const { file } = rise;
    return file === undefined ? rise : { ...rise, isFileChanged: this.#isChanged(file) };
  }

  #isChanged(file: string): boolean {
    const [before, after] = [this.#versions.base, this.#versions.head].map(({ dir }) => {
      const absolute = path.resolve(dir, file);
      return fs.existsSync(absolute) ? fs.readFileSync(absolute, "latin1") : undefined;
    });
    // A version without packages of its own uses those of the other.
    const isShared = file.split(path.sep).includes("node_modules") && !(before && after);
    return before !== after && !isShared;
  }
}
