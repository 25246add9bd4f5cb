// Runs a real store with the policy on an in-memory disk. The disk repeatedly loses power in the
// middle of an operation, and the store is reopened. At `sync` durability, every acknowledged write
// must survive. The rules checked here (rules.ts) are `keys` (no write is lost), `plan` (the policy
// does not throw), P1 to P3 (its plans are valid, and come to an end), P4 (an idle store has at
// most `policy.runs` tables in level 0), and `spacePercentMax` (unmerged data stays within its
// space limit).

import { CaseRandom, encodeText, makePattern } from "../../conformance/bytes.ts";
import { formatBytesPreview, sameBytes } from "../../conformance/expect.ts";
import type { Outcome } from "../../conformance/suite.ts";
import type { Engine, EngineOptions } from "../../engine.ts";
import { EngineError } from "../../errors.ts";
import { completeOptions } from "../../options.ts";
import { yieldToEventLoop } from "../../storage/machine.ts";
import { MemoryDisk } from "../../storage/memory-disk/memory-disk.ts";
import { computeSpareUsageFromLevels, type SpaceSettings } from "../compaction/compaction-plan.ts";
import { lsmModule } from "../lsm.ts";
import type { CompactionPolicy } from "../policy.ts";
import { completeLsmSettings } from "../settings.ts";
import { describeSpaceViolation, type Findings, type PolicyRule } from "./rules.ts";

const KIB = 1024;
const CACHE_BYTES = 256 * KIB;
/** Enough keys for their values to exceed the space that a small store allows for unmerged data. */
const KEYS = 1500;
const VALUE_BYTES_MAX = 2 * KIB;
const CRASH_CYCLES = 40;
/** Power is lost within this many disk operations of opening the store. A write takes two. */
const OPERATIONS_MAX = 2000;

/** Settings for levels of a few small tables, so that a short test fills several levels. */
const SMALL_STORE_SETTINGS: EngineOptions["settings"] = {
  memtableBytes: 64 * KIB,
  tableBytes: 16 * KIB,
  levelBaseBytes: 128 * KIB,
  compress: false,
};

/** Returns the value of write `n`, or undefined if that write is a delete. Writes start at 1. */
function createWriteValue(n: number): Uint8Array | undefined {
  return n % 8 === 0 ? undefined : makePattern(n, (n * 37) % VALUE_BYTES_MAX);
}

/** @param compaction the value of the `compaction` setting that selects the policy */
export async function runPolicyCrashCycles(
  policy: CompactionPolicy,
  compaction: string,
  seed: number,
  disk = new MemoryDisk(),
): Promise<Findings> {
  const random = new CaseRandom(seed);
  const settings = { ...SMALL_STORE_SETTINGS, compaction };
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
  const writes = new WriteTracker(random);
  const { memtableBytes, spacePercentMax } = completeLsmSettings({
    cacheBytes: CACHE_BYTES,
    settings,
  });
  const checker = new RuleChecker(policy.runs, { policy, memtableBytes, spacePercentMax });
  for (let cycle = 0; ; cycle++) {
    checker.at = `seed ${seed}, after power loss ${cycle}`;
    let engine: Engine;
    try {
      engine = await open();
    } catch (error) {
      if (cycle === 0 || !(error instanceof EngineError)) throw error;
      checker.fail("keys", error.message);
      return checker.end("the store failed to open");
    }
    // Compactions that are due finish before the next event-loop tick.
    const shouldSettle = cycle === CRASH_CYCLES || random.below(2) === 0;
    if (shouldSettle) await yieldToEventLoop();
    const lost = await writes.findLost(engine);
    if (lost !== undefined) {
      checker.fail("keys", lost);
      return checker.end("the test stopped early because a key was lost");
    }
    const policyFailure = checker.checkBackgroundFailure(engine);
    if (shouldSettle && policyFailure === undefined) checker.checkIdleStore(engine);
    if (cycle === CRASH_CYCLES) {
      await engine.close();
      return checker.end(policyFailure);
    }
    disk.crashAt(1 + random.below(OPERATIONS_MAX), random.below(5) / 4);
    await writes.writeUntil(engine, () => {
      // After a power loss the engine reports failures that are not caused by the policy.
      if (!disk.hasCrashed) checker.checkBackgroundFailure(engine);
      return disk.hasCrashed;
    });
    disk.losePower({ nextBelow: (bound) => random.below(bound) });
  }
}

/** Records the outcome of each rule, and where it was first violated. */
class RuleChecker {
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
  checkBackgroundFailure(engine: Engine): string | undefined {
    const failure = engine.stats().recovery?.backgroundFailure;
    if (failure === undefined) return undefined;
    const policyFailure = String(failure);
    // The message names the violated rule (docs/extend/own-policy.md), unless `plan` itself failed.
    const rule = / violates rule (P[1-4]): /.exec(policyFailure)?.[1] as PolicyRule | undefined;
    this.fail(rule ?? "plan", policyFailure);
    return policyFailure;
  }

  /** Checks the rules that apply when no compaction is due. */
  checkIdleStore(engine: Engine): void {
    const levels = engine.stats().levels!;
    const runs = this.#runs;
    const { files } = levels[0]!;
    if (files > runs) this.fail("P4", `level 0 has ${files} tables, but \`runs\` is ${runs}`);
    const levelBytes = levels.map(({ bytes }) => bytes);
    const usedFraction = computeSpareUsageFromLevels(levelBytes, this.#settings);
    if (usedFraction > 1) this.fail("spacePercentMax", describeSpaceViolation(usedFraction));
  }

  /** @param abortReason the reason why the checks could not be completed, if any */
  end(abortReason: string | undefined): Findings {
    for (const rule of ["P4", "spacePercentMax"] as const) {
      if (abortReason === undefined || this.#findings.has(rule)) continue;
      const reason = `inconclusive: ${abortReason}`;
      this.#findings.set(rule, { outcome: "not-applicable", reason });
    }
    return this.#findings;
  }
}

/** Issues the writes of one client, and tracks which of them must survive. */
class WriteTracker {
  readonly #random: CaseRandom;
  /** The last acknowledged write of each key. */
  readonly #last = new Map<string, number>();
  /** The write that was interrupted, which may or may not have been applied. */
  #interrupted: readonly [key: string, write: number] | undefined;
  #count = 0;

  constructor(random: CaseRandom) {
    this.#random = random;
  }

  /** Writes until the disk loses power or the store rejects a write. */
  async writeUntil(engine: Engine, isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      const name = `key ${this.#random.below(KEYS)}`;
      const key = encodeText(name);
      const value = createWriteValue(++this.#count);
      this.#interrupted = [name, this.#count];
      try {
        await (value === undefined ? engine.delete(key) : engine.put(key, value));
      } catch (error) {
        if (isOver() || error instanceof EngineError) return;
        throw error;
      }
      this.#last.set(name, this.#count);
      this.#interrupted = undefined;
    }
  }

  /** Describes the first key whose value differs from its last acknowledged write, if any. */
  async findLost(engine: Engine): Promise<string | undefined> {
    if (this.#interrupted !== undefined) {
      const [name, write] = this.#interrupted;
      const wasApplied = sameBytes(await engine.get(encodeText(name)), createWriteValue(write));
      if (wasApplied) this.#last.set(name, write);
      this.#interrupted = undefined;
    }
    for (const [name, write] of this.#last) {
      const found = await engine.get(encodeText(name));
      const expected = createWriteValue(write);
      if (!sameBytes(found, expected))
        return `${name} is ${formatBytesPreview(found)}, expected ${formatBytesPreview(expected)}`;
    }
    return undefined;
  }
}
