// A store that follows the policy, on a disk in memory. Again and again the disk loses power in the
// middle of an operation, and the store is opened again. At `sync` each acknowledged write must be
// there then.

import { CaseRandom, encodeText, pattern } from "../../conformance/bytes.ts";
import { sameBytes, show } from "../../conformance/expect.ts";
import type { Outcome } from "../../conformance/suite.ts";
import type { Engine, EngineOptions } from "../../engine.ts";
import { EngineError } from "../../errors.ts";
import { completeOptions } from "../../options.ts";
import { turn } from "../../storage/machine.ts";
import { MemoryDisk } from "../../storage/memory-disk.ts";
import { type SpaceSettings, spareShareOf } from "../compaction-plan.ts";
import { lsmModule } from "../lsm.ts";
import type { CompactionPolicy } from "../policy.ts";
import { completeLsmSettings } from "../settings.ts";
import { describeShare, type Findings, type PolicyRule } from "./rules.ts";

const KIB = 1024;
const CACHE_BYTES = 256 * KIB;
/** Their values fill more than the space that a small store may take for what is not merged. */
const KEYS = 1500;
const VALUE_BYTES_MAX = 2 * KIB;
const LIVES = 40;
/** A life ends within so many operations on the disk, of which a write takes two. */
const OPERATIONS_MAX = 2000;

/** Levels of a few small tables, so that a short run fills several. */
const SMALL: EngineOptions["settings"] = {
  memtableBytes: 64 * KIB,
  tableBytes: 16 * KIB,
  levelBaseBytes: 128 * KIB,
  compress: false,
};

/** Returns the value that write `n` puts, or undefined for a delete. 0 is no write. */
function valueAfter(n: number): Uint8Array | undefined {
  return n % 8 === 0 ? undefined : pattern(n, (n * 37) % VALUE_BYTES_MAX);
}

/** @param compaction the setting with which a store uses the policy */
export async function surviveCrashes(
  policy: CompactionPolicy,
  compaction: string,
  seed: number,
  disk = new MemoryDisk(),
): Promise<Findings> {
  const random = new CaseRandom(seed);
  const settings = { ...SMALL, compaction };
  const open = () =>
    lsmModule.open(
      completeOptions({
        dir: "/store",
        fileSystem: disk.mount(),
        durability: "sync",
        background: "inline",
        cacheBytes: CACHE_BYTES,
        settings,
      }),
    );
  const writes = new Writes(random);
  const { memtableBytes, spacePercentMax } = completeLsmSettings({
    cacheBytes: CACHE_BYTES,
    settings,
  });
  const verdict = new Verdict(policy.runs, { policy, memtableBytes, spacePercentMax });
  for (let life = 0; ; life++) {
    verdict.at = `seed ${seed}, after loss of power ${life}`;
    let engine: Engine;
    try {
      engine = await open();
    } catch (error) {
      if (life === 0 || !(error instanceof EngineError)) throw error;
      verdict.fail("keys", error.message);
      return verdict.end("the store does not open");
    }
    // Merges that are due come to their end before the next turn.
    const isAtRest = life === LIVES || random.below(2) === 0;
    if (isAtRest) await turn();
    const lost = await writes.findLost(engine);
    if (lost !== undefined) {
      verdict.fail("keys", lost);
      return verdict.end("a key was lost before");
    }
    const refusal = verdict.hear(engine);
    if (isAtRest && refusal === undefined) verdict.judgeRest(engine);
    if (life === LIVES) {
      await engine.close();
      return verdict.end(refusal);
    }
    disk.crashAt(1 + random.below(OPERATIONS_MAX), random.below(5) / 4);
    await writes.writeOn(engine, () => {
      // An engine without power fails too, whatever its policy is.
      if (!disk.hasCrashed) verdict.hear(engine);
      return disk.hasCrashed;
    });
    disk.losePower({ nextBelow: (bound) => random.below(bound) });
  }
}

/** Keeps the outcome of each rule, with the first place where it was broken. */
class Verdict {
  readonly #runs: number;
  readonly #settings: SpaceSettings;
  readonly #findings = new Map<PolicyRule, Outcome>();
  at = "";

  constructor(runs: number, settings: SpaceSettings) {
    this.#runs = runs;
    this.#settings = settings;
  }

  fail(rule: PolicyRule, what: string): void {
    if (this.#findings.has(rule)) return;
    this.#findings.set(rule, { outcome: "failed", message: `${this.at}: ${what}` });
  }

  /** Returns why the store does not follow the policy, if so. */
  hear(engine: Engine): string | undefined {
    const failure = engine.stats().recovery?.backgroundFailure;
    if (failure === undefined) return undefined;
    const refusal = String(failure);
    // The message names the rule (docs/own-policy.md), or else says that `plan` failed.
    const rule = / breaks (P[1-4]): /.exec(refusal)?.[1] as PolicyRule | undefined;
    this.fail(rule ?? "plan", refusal);
    return refusal;
  }

  /** Judges a store in which no plan is due. */
  judgeRest(engine: Engine): void {
    const levels = engine.stats().levels!;
    const runs = this.#runs;
    const { files } = levels[0]!;
    if (files > runs) this.fail("P4", `level 0 has ${files} tables, and \`runs\` is ${runs}`);
    const levelBytes = levels.map(({ bytes }) => bytes);
    const share = spareShareOf(levelBytes, this.#settings);
    if (share > 1) this.fail("spacePercentMax", describeShare(share));
  }

  /** @param hindrance why the store could not be judged to the end, if so */
  end(hindrance: string | undefined): Findings {
    for (const rule of ["P4", "spacePercentMax"] as const) {
      if (hindrance === undefined || this.#findings.has(rule)) continue;
      const reason = `cannot tell: ${hindrance}`;
      this.#findings.set(rule, { outcome: "not-applicable", reason });
    }
    return this.#findings;
  }
}

/** The writes of one client, and what must be there of them. */
class Writes {
  readonly #random: CaseRandom;
  /** The last acknowledged write of each key. */
  readonly #last = new Map<string, number>();
  /** The write that was cut off, which may be there or not. */
  #cutOff: readonly [key: string, write: number] | undefined;
  #count = 0;

  constructor(random: CaseRandom) {
    this.#random = random;
  }

  /** Writes until the disk has lost power, or the store refuses a write. */
  async writeOn(engine: Engine, isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      const name = `key ${this.#random.below(KEYS)}`;
      const key = encodeText(name);
      const value = valueAfter(++this.#count);
      this.#cutOff = [name, this.#count];
      try {
        await (value === undefined ? engine.delete(key) : engine.put(key, value));
      } catch (error) {
        if (isOver() || error instanceof EngineError) return;
        throw error;
      }
      this.#last.set(name, this.#count);
      this.#cutOff = undefined;
    }
  }

  /** Describes the first key that is not as the last acknowledged write left it, if any. */
  async findLost(engine: Engine): Promise<string | undefined> {
    if (this.#cutOff !== undefined) {
      const [name, write] = this.#cutOff;
      const isThere = sameBytes(await engine.get(encodeText(name)), valueAfter(write));
      if (isThere) this.#last.set(name, write);
      this.#cutOff = undefined;
    }
    for (const [name, write] of this.#last) {
      const found = await engine.get(encodeText(name));
      const wanted = valueAfter(write);
      if (!sameBytes(found, wanted)) return `${name} is ${show(found)}, and was ${show(wanted)}`;
    }
    return undefined;
  }
}
