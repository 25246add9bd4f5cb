// Runs the fault cases of the suite against one engine, in a separate process (engine-process.ts).
//
// Every case starts from the same store, which has gone through three cycles of opening and
// writing, so that it contains tables, merged files and logs if the engine has them. The damage is
// determined by the case number and the seed.

import type { Engine } from "../../engines/engine.ts";
import type { MemoryDisk } from "../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../workloads/random.ts";
import {
  checkPossibleValues,
  checkStoreState,
  createDetectedVerdict,
  type Verdict,
} from "./check-store.ts";
import {
  countDamageCases,
  createDamage,
  DAMAGES,
  type Damage,
  type DamageName,
  type Files,
} from "./damage.ts";
import {
  CONTROL,
  CONTROL_STORES,
  type FaultCaseResult,
  type FaultScope,
  type StoreAfterFault,
} from "./messages.ts";
import { readImage, type StoreImage } from "./real-files.ts";
import { RecordedCycles, type Recorder } from "./recorded-cycles.ts";
import { StoreFixture, type StoreFixtureOptions, usesFileSystemOption } from "./store-fixture.ts";
import { findStraceProblem } from "./strace.ts";
import {
  type FaultyCycleResult,
  runMarkedCycles,
  runWriteCycles,
  TOTAL_CYCLE_WRITES,
  WRITES_PER_CYCLE,
  writeUnderFaults,
} from "./write-cycles.ts";
import { computeExpectedStates, type State } from "./writes.ts";

interface CaseOptions extends StoreFixtureOptions {
  readonly seed: number;
  readonly record: Recorder;
}

interface PreparedStore {
  /**
   * `killed` holds the files after a kill that follows the last write, and `clean` holds them after
   * a clean close.
   */
  readonly killed: StoreImage;
  readonly clean: StoreImage;
  /** The files at the end of the second write cycle. */
  readonly older: StoreImage;
  /** Names of the files that the last write changed, such as the active log. */
  readonly activeFiles: ReadonlySet<string>;
  /** The sizes of all files after each write. Index 0 is the empty store. */
  readonly sizes: readonly ReadonlyMap<string, number>[];
}

/** Upper bound on the file-modifying operations needed to open and close a store after a crash. */
const RECOVERY_OPERATIONS_MAX = 36;
/** A record that is written after recovery, to check that the store still works. */
const LATER_KEY = new TextEncoder().encode("written later");
const LATER_VALUE = new TextEncoder().encode("after the recovery");

const METHOD_RECORDING = "computed from the engine's writes and syncs, as recorded by strace";
const METHOD_FAILING_CALLS = "strace makes the engine's system calls fail";
const METHOD_MEMORY_DISK = "the engine's disk is simulated in memory";
const RECORDED_FAULTS: ReadonlySet<string> = new Set(["crash point", "power loss"]);

export class FaultCases {
  readonly #fixture: StoreFixture;
  readonly #record: Recorder;
  #recorded: RecordedCycles | undefined;
  readonly #seed: number;
  /** The expected state of the store after each write, across all write cycles. */
  readonly #states: readonly State[];
  readonly #prepared: PreparedStore;
  /** Total number of file-modifying operations in all write cycles. */
  readonly #operations: number;

  private constructor(fixture: StoreFixture, options: CaseOptions, prepared: PreparedStore) {
    this.#record = options.record;
    this.#fixture = fixture;
    this.#seed = options.seed;
    this.#states = computeExpectedStates(TOTAL_CYCLE_WRITES, options.module.supports.atomicBatch);
    this.#prepared = prepared;
    this.#operations = fixture.disk?.operations ?? 0;
  }

  static async prepare(options: CaseOptions): Promise<FaultCases> {
    const fixture = new StoreFixture(options, await usesFileSystemOption(options));
    return new FaultCases(fixture, options, await prepareStore(fixture));
  }

  /**
   * Returns the number of cases of a fault (`possible`), and either how it is injected (`how`) or
   * why it cannot be (`notTried`).
   */
  getScope(fault: string): FaultScope {
    const { clean, killed } = this.#prepared;
    if (fault === CONTROL) return { possible: CONTROL_STORES.length };
    if (Object.hasOwn(DAMAGES, fault)) {
      const countCases = ({ files }: StoreImage) => countDamageCases(fault as DamageName, files);
      const possible = 2 * Math.max(countCases(clean), countCases(killed));
      return { possible, isDamage: true, isUnguarded: !this.#fixture.supports.verifiesReads };
    }
    const possible = Number.MAX_SAFE_INTEGER;
    if (fault === "kill -9") return { possible, hasExternalWriter: true };
    if (this.#fixture.disk === undefined) {
      const notTried = findStraceProblem();
      if (notTried !== undefined) return { possible: 0, notTried };
      if (RECORDED_FAULTS.has(fault)) return { possible, how: METHOD_RECORDING };
      return { possible, how: METHOD_FAILING_CALLS, hasExternalWriter: true };
    }
    const how = METHOD_MEMORY_DISK;
    return { possible: fault === "crash point" ? 2 * this.#operations : possible, how };
  }

  /**
   * Runs case `n` of a fault. Resolves to undefined if there is no such case, or if it would change
   * nothing. Rejects if the engine's system calls cannot be recorded, in which case no case of this
   * fault can run.
   */
  async run(fault: string, n: number): Promise<FaultCaseResult | undefined> {
    const random = new Random(this.#seed).split(`${fault} ${n}`);
    if (this.#fixture.disk === undefined && RECORDED_FAULTS.has(fault)) {
      return this.#runRecorded(fault, random);
    }
    if (fault === CONTROL) return this.#runControlCase(n);
    if (fault === "crash point") return this.#runCrashCase(n, random);
    if (fault === "power loss") return this.#runPowerLossCase(random);
    if (fault === "full disk") return this.#runFullDiskCase(random);
    if (fault === "failing disk") return this.#runFailingDiskCase(random);
    return this.#runDamageCase(fault as DamageName, n, random);
  }

  async #runControlCase(n: number): Promise<FaultCaseResult> {
    const { files, paddingBytes } = n === 0 ? this.#prepared.killed : this.#prepared.clean;
    this.#fixture.replaceFiles(files, paddingBytes);
    const verdict = await this.#openAndCheck((engine) => {
      return checkStoreState(engine, this.#states, () => false);
    });
    const description = `${CONTROL_STORES[n]} after write ${TOTAL_CYCLE_WRITES}`;
    return toCaseResult(countErrorAsLoss(verdict), description);
  }

  async #runDamageCase(
    fault: DamageName,
    n: number,
    random: Random,
  ): Promise<FaultCaseResult | undefined> {
    const { clean, killed, older } = this.#prepared;
    const isClean = n % 2 === 1;
    const image = isClean ? clean : killed;
    const inputs = { files: image.files, older: older.files, random };
    const damage = createDamage(fault, Math.floor(n / 2), inputs);
    if (damage === undefined) return undefined;
    // An older version of the active log is a valid log of an earlier state, so it is not damage.
    if (fault === "older file" && this.#prepared.activeFiles.has(damage.file)) return undefined;
    const paddingBytes = new Map(image.paddingBytes);
    if (fault === "cut file") paddingBytes.delete(damage.file);
    if (fault === "older file")
      paddingBytes.set(damage.file, older.paddingBytes?.get(damage.file) ?? 0);
    this.#fixture.replaceFiles(damage.files, paddingBytes);
    const oldest = isClean ? TOTAL_CYCLE_WRITES : this.#findOldestAllowedWrite(damage);
    const verdict = await this.#openAndCheck((engine) => {
      return checkStoreState(engine, this.#states, (write) => write >= oldest);
    });
    const result = toCaseResult(verdict, `${CONTROL_STORES[n % 2]}, ${damage.what}`);
    // Rule R7 lets a log end at the damage, since the store then returns no unverified byte.
    return { ...result, isExcused: verdict.isRolledBack === true };
  }

  /**
   * Returns the oldest write to which the store may silently roll back if this file is damaged
   * after a kill. If the last write is intact after the damaged range, a crash cannot have caused
   * the damage, so the store must report it.
   */
  #findOldestAllowedWrite({ file, from, to }: Damage): number {
    const { activeFiles, sizes } = this.#prepared;
    const sizeAfter = (write: number) => sizes[write]!.get(file) ?? 0;
    if (!activeFiles.has(file) || to <= sizeAfter(TOTAL_CYCLE_WRITES - 1))
      return TOTAL_CYCLE_WRITES;
    return sizes.findLastIndex((_, write) => sizeAfter(write) <= from);
  }

  /** Simulates a crash at a file operation. Odd-numbered cases crash again during recovery. */
  async #runCrashCase(n: number, random: Random): Promise<FaultCaseResult | undefined> {
    const at = 1 + Math.floor(n / 2);
    if (at > this.#operations) return undefined;
    const { issued, acknowledged } = await this.#writeUntilCrash(at, random);
    let description = `killed at file operation ${at}`;
    if (n % 2 === 1) {
      const again = 1 + random.nextBelow(RECOVERY_OPERATIONS_MAX);
      description += `, and again at operation ${again} of the recovery`;
      this.#fixture.kill();
      this.#fixture.disk!.crashAt(again, random.nextBelow(3) / 2);
      const opened = this.#fixture.open().then((engine) => engine.close());
      await opened.catch(() => {});
    }
    this.#fixture.kill();
    return this.#checkLeftover(issued, acknowledged, description);
  }

  async #runPowerLossCase(random: Random): Promise<FaultCaseResult> {
    const at = 1 + random.nextBelow(this.#operations);
    const { issued, sure: lastRequiredWrite } = await this.#writeUntilCrash(at, random);
    this.#fixture.losePower(random);
    const after = this.#fixture.isSynced ? "acknowledged" : "flushed";
    const description =
      `power lost at file operation ${at}, after write ` + `${lastRequiredWrite} was ${after}`;
    const { files } = this.#fixture.capture();
    const result = await this.#checkLeftover(issued, lastRequiredWrite, description);
    if (this.#fixture.isSynced || result.outcome === "recovered") return result;
    // Only our own engines promise a prefix of the writes that were not flushed (R6).
    this.#fixture.replaceFiles(files);
    const { outcome } = await this.#checkAnyLaterWrites(lastRequiredWrite);
    return { ...result, isExcused: outcome === "recovered" && result.isExcused !== false };
  }

  async #runRecorded(fault: string, random: Random): Promise<FaultCaseResult> {
    this.#recorded ??= new RecordedCycles(this.#record, new Random(this.#seed));
    const isPowerLoss = fault === "power loss";
    const crash = isPowerLoss ? this.#recorded.losePower(random) : this.#recorded.kill(random);
    const { files, lastRequiredWrite, what } = crash;
    this.#fixture.replaceFiles(files);
    if (!isPowerLoss) return this.#checkLeftover(lastRequiredWrite + 1, lastRequiredWrite, what);
    const verdict = await this.#checkAnyLaterWrites(lastRequiredWrite);
    return toCaseResult(countErrorAsLoss(verdict), what);
  }

  /** Any subset of the writes after the last sync may have reached the disk, not only a prefix. */
  #checkAnyLaterWrites(lastRequiredWrite: number): Promise<Verdict> {
    const possible = this.#states[lastRequiredWrite]!.map((write, key) => [
      write,
      ...this.#states.slice(lastRequiredWrite + 1).map((state) => state[key]!),
    ]);
    return this.#openAndCheck((engine) => checkPossibleValues(engine, possible));
  }

  /** Makes the disk run out of space until a randomly chosen write. */
  #runFullDiskCase(random: Random): Promise<FaultCaseResult> {
    const freeBytes = random.nextBelow(20_000);
    const freedAt = random.nextBelow(TOTAL_CYCLE_WRITES);
    return this.#runWithDiskFaults(
      random,
      `${freeBytes} bytes of free space until write ${freedAt}`,
      (disk, n) => {
        if (n === 0) disk.capacityBytes = freeBytes + usedBytes(this.#fixture.capture().files);
        if (n === freedAt) disk.capacityBytes = Number.POSITIVE_INFINITY;
      },
    );
  }

  /** Makes a few file operations fail. Each failed operation has no effect or a partial effect. */
  #runFailingDiskCase(random: Random): Promise<FaultCaseResult> {
    const kinds = [undefined, "write", "sync", "read", "rename"] as const;
    const only = kinds[random.nextBelow(kinds.length)];
    const first = random.nextBelow(TOTAL_CYCLE_WRITES);
    const description = `EIO for ${only ?? "any operation"} starting at write ${first}`;
    return this.#runWithDiskFaults(random, description, (disk, n) => {
      if (n < first || n > first + 2) return;
      const writtenShare = random.nextBelow(3) / 2;
      disk.failAt(1 + random.nextBelow(4), { writtenShare, ...(only && { only }) });
    });
  }

  async #runWithDiskFaults(
    random: Random,
    description: string,
    injectFault: (disk: MemoryDisk, write: number) => void,
  ): Promise<FaultCaseResult> {
    this.#fixture.replaceFiles(new Map());
    const engine = await this.#fixture.open();
    const disk = this.#fixture.disk!;
    const faultyCycle = await writeUnderFaults(engine, (n) => injectFault(disk, n));
    // Simulate a power loss only if all data must be durable: after a successful close, or at a
    // durability that syncs every write.
    if (faultyCycle.isClosed || this.#fixture.isSynced) this.#fixture.losePower(random);
    else this.#fixture.kill();
    disk.capacityBytes = Number.POSITIVE_INFINITY;
    return this.#checkAfterDiskFaults(faultyCycle, description);
  }

  /** Reopens the store after all faults have been removed, and checks that nothing was lost. */
  async #checkAfterDiskFaults(
    { possible, open: verdictBeforeClose }: FaultyCycleResult,
    description: string,
  ): Promise<FaultCaseResult> {
    const again = await this.#openAndCheck((opened) => checkPossibleValues(opened, possible));
    const isWrongData = ({ outcome }: Verdict) => outcome !== "recovered" && outcome !== "detected";
    if (isWrongData(verdictBeforeClose)) return toCaseResult(verdictBeforeClose, description);
    return toCaseResult(countErrorAsLoss(again), `${description}, then reopened`);
  }

  /** Checks a store that another process has left behind. */
  checkLeftover({ dir, what: description, ...left }: StoreAfterFault): Promise<FaultCaseResult> {
    const { files, paddingBytes } = readImage(dir);
    this.#fixture.replaceFiles(files, paddingBytes);
    if ("faultyCycle" in left) return this.#checkAfterDiskFaults(left.faultyCycle, description);
    // One more write may have been applied without being acknowledged.
    return this.#checkLeftover(left.acknowledged + 1, left.acknowledged, description);
  }

  /**
   * Runs all write cycles, starting from an empty store, until the simulated disk crashes at a file
   * operation. Returns the last write that was issued, and the last that reached each mark.
   */
  async #writeUntilCrash(operation: number, random: Random) {
    this.#fixture.replaceFiles(new Map());
    const disk = this.#fixture.disk!;
    disk.crashAt(operation, random.nextBelow(3) / 2);
    const progress = { issued: 0, acknowledged: 0, sure: 0 };
    try {
      await runMarkedCycles(
        this.#fixture,
        (mark, n) => (progress[mark] = n),
        (n) => (progress.issued = n),
      );
    } catch (error) {
      if (!disk.hasCrashed) throw error;
    }
    return progress;
  }

  async #checkLeftover(
    lastIssuedWrite: number,
    lastRequiredWrite: number,
    description: string,
  ): Promise<FaultCaseResult> {
    const states = computeExpectedStates(lastIssuedWrite, this.#fixture.supports.atomicBatch);
    const verdict = await this.#openAndCheck(async (engine) => {
      const found = await checkStoreState(engine, states, (write) => write >= lastRequiredWrite);
      await engine.put(LATER_KEY, LATER_VALUE);
      return found;
    });
    // Check that a write made after recovery survives: it must not be appended after the remains of
    // a torn write.
    const next = await this.#openAndCheck(async (engine) => {
      const value = await engine.get(LATER_KEY);
      const isPresent = value !== undefined && Buffer.compare(value, LATER_VALUE) === 0;
      return isPresent
        ? { outcome: "recovered" }
        : { outcome: "missingKey", seen: "a write made after the recovery is missing" };
    });
    const isFine = ["recovered", "prefix"].includes(verdict.outcome);
    if (isFine && next.outcome !== "recovered") {
      const after = `${description}, then reopened a second time`;
      return { ...toCaseResult({ ...next, outcome: "missingKey" }, after), isExcused: false };
    }
    // The outcome `prefix` means that only the latest writes are missing, which is allowed here:
    // they need not have been acknowledged or durable.
    if (verdict.outcome === "prefix") return toCaseResult({ outcome: "recovered" }, description);
    return toCaseResult(countErrorAsLoss(verdict), description);
  }

  async #openAndCheck(check: (engine: Engine) => Promise<Verdict>): Promise<Verdict> {
    let engine: Engine;
    try {
      engine = await this.#fixture.open();
    } catch (error) {
      return createDetectedVerdict(error);
    }
    const verdict = await check(engine);
    // Ignore errors from `close`: the check covers only what reads return.
    await engine.close().catch(() => {});
    return verdict;
  }
}

/** If no file was damaged, a store that refuses to open or to read has lost its data. */
function countErrorAsLoss(verdict: Verdict): Verdict {
  return verdict.outcome === "detected" ? { ...verdict, outcome: "missingKey" } : verdict;
}

function usedBytes(files: Files): number {
  return [...files.values()].reduce((sum, { length }) => sum + length, 0);
}

function toCaseResult(
  { outcome, seen, hasUnwrittenValue = false }: Verdict,
  description: string,
): FaultCaseResult {
  return {
    outcome,
    what: seen === undefined ? description : `${description}: ${seen}`,
    hasUnwrittenValue,
  };
}

async function prepareStore(fixture: StoreFixture): Promise<PreparedStore> {
  const sizes: ReadonlyMap<string, number>[] = [new Map()];
  let before: Files = new Map();
  let older: StoreImage = { files: new Map() };
  let activeFiles = new Set<string>();
  let killed: StoreImage = { files: new Map() };
  fixture.replaceFiles(new Map());
  await runWriteCycles(fixture, {
    onAcknowledged: (n) => {
      sizes.push(fixture.measureFiles());
      if (n === WRITES_PER_CYCLE[0]! + WRITES_PER_CYCLE[1]!) older = fixture.capture();
      if (n === TOTAL_CYCLE_WRITES - 1) before = fixture.capture().files;
    },
    onEnd: () => {
      killed = fixture.captureAfterKill();
      const isChanged = ([name, bytes]: [string, Uint8Array]) => {
        const old = before.get(name);
        return old === undefined || Buffer.compare(old, bytes) !== 0;
      };
      activeFiles = new Set([...killed.files].filter(isChanged).map(([name]) => name));
    },
  });
  return { killed, clean: fixture.capture(), older, activeFiles, sizes };
}
