// Runs a real store with the policy on an in-memory disk. The disk repeatedly loses power in the
// middle of an operation, and the store is reopened. At `sync` durability, every acknowledged write
// must survive.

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
/** Enough keys for their values to exceed the space that a small store allows for unmerged data. */
const KEYS = 1500;
const VALUE_BYTES_MAX = 2 * KIB;
const LIVES = 40;
/** Power is lost within this many disk operations of opening the store. A write takes two. */
const OPERATIONS_MAX = 2000;

/** Settings for levels of a few small tables, so that a short test fills several levels. */
const SMALL: EngineOptions["settings"] = {
  memtableBytes: 64 * KIB,
  tableBytes: 16 * KIB,
  levelBaseBytes: 128 * KIB,
  compress: false,
};

/** Returns the value of write `n`, or undefined if that write is a delete. Writes start at 1. */
function valueAfter(n: number): Uint8Array | undefined {
  return n % 8 === 0 ? undefined : pattern(n, (n * 37) % VALUE_BYTES_MAX);
}

/** @param compaction the value of the `compaction` setting that selects the policy */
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
    verdict.at = `seed ${seed}, after power loss ${life}`;
    let engine: Engine;
    try {
      engine = await open();
    } catch (error) {
      if (life === 0 || !(error instanceof EngineError)) throw error;
      verdict.fail("keys", error.message);
      return verdict.end("the store failed to open");
    }
    // Compactions that are due finish before the next event-loop tick.
    const isAtRest = life === LIVES || random.below(2) === 0;
    if (isAtRest) await turn();
    const lost = await writes.findLost(engine);
    if (lost !== undefined) {
      verdict.fail("keys", lost);
      return verdict.end("the test stopped early because a key was lost");
    }
    const refusal = verdict.hear(engine);
    if (isAtRest && refusal === undefined) verdict.judgeRest(engine);
    if (life === LIVES) {
      await engine.close();
      return verdict.end(refusal);
    }
    disk.crashAt(1 + random.below(OPERATIONS_MAX), random.below(5) / 4);
    await writes.writeOn(engine, () => {
      // After a power loss the engine reports failures that are not caused by the policy.
      if (!disk.hasCrashed) verdict.hear(engine);
      return disk.hasCrashed;
    });
    disk.losePower({ nextBelow: (bound) => random.below(bound) });
  }
}

/** Records the outcome of each rule, and where it was first violated. */
class Verdict {
  readonly #runs: number;
  readonly #settings: SpaceSettings;
  readonly #findings = new Map<PolicyRule, Outcome>();
  /** The seed and crash cycle, which prefix each failure message. */
  at = "";

  constructor(runs: number, settings: SpaceSettings) {
    this.#runs = runs;
    this.#settings = settings;
  }

  fail(rule: PolicyRule, what: string): void {
    if (this.#findings.has(rule)) return;
    this.#findings.set(rule, { outcome: "failed", message: `${this.at}: ${what}` });
  }

  /** Records and returns the failure that made the store stop using the policy, if any. */
  hear(engine: Engine): string | undefined {
    const failure = engine.stats().recovery?.backgroundFailure;
    if (failure === undefined) return undefined;
    const refusal = String(failure);
    // The message names the violated rule (docs/own-policy.md), unless `plan` itself failed.
    const rule = / breaks (P[1-4]): /.exec(refusal)?.[1] as PolicyRule | undefined;
    this.fail(rule ?? "plan", refusal);
    return refusal;
  }

  /** Checks the rules that apply when no compaction is due. */
  judgeRest(engine: Engine): void {
    const levels = engine.stats().levels!;
    const runs = this.#runs;
    const { files } = levels[0]!;
    if (files > runs) this.fail("P4", `level 0 has ${files} tables, but \`runs\` is ${runs}`);
    const levelBytes = levels.map(({ bytes }) => bytes);
    const share = spareShareOf(levelBytes, this.#settings);
    if (share > 1) this.fail("spacePercentMax", describeShare(share));
  }

  /** @param hindrance the reason why the checks could not be completed, if any */
  end(hindrance: string | undefined): Findings {
    for (const rule of ["P4", "spacePercentMax"] as const) {
      if (hindrance === undefined || this.#findings.has(rule)) continue;
      const reason = `inconclusive: ${hindrance}`;
      this.#findings.set(rule, { outcome: "not-applicable", reason });
    }
    return this.#findings;
  }
}

/** Issues the writes of one client, and tracks which of them must survive. */
class Writes {
  readonly #random: CaseRandom;
  /** The last acknowledged write of each key. */
  readonly #last = new Map<string, number>();
  /** The write that was interrupted, which may or may not have been applied. */
  #cutOff: readonly [key: string, write: number] | undefined;
  #count = 0;

  constructor(random: CaseRandom) {
    this.#random = random;
  }

  /** Writes until the disk loses power or the store rejects a write. */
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

  /** Describes the first key whose value differs from its last acknowledged write, if any. */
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
      if (!sameBytes(found, wanted)) return `${name} is ${show(found)}, expected ${show(wanted)}`;
    }
    return undefined;
  }
}
