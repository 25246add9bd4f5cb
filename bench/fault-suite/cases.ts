// Runs the fault cases of the suite against one engine, in a separate process (engine-process.ts).
//
// Every case starts from the same store, which has gone through three cycles of opening and
// writing, so that it contains tables, merged files and logs if the engine has them. The damage is
// determined by the case number and the seed.

import type { Engine } from "../../engines/engine.ts";
import type { MemoryDisk } from "../../engines/storage/memory-disk.ts";
import { Random } from "../../workloads/random.ts";
import { casesOf, DAMAGES, type Damage, type DamageName, damageOf, type Files } from "./damage.ts";
import { FLUSH_EVERY, LIVES, live, type Need, WRITES, writeInNeed } from "./lives.ts";
import type { CaseAnswer, FaultScope, LeftStore } from "./messages.ts";
import { detected, judgePossible, judgeStore, type Verdict } from "./reading.ts";
import { RecordedLives, type RecordedLoss, type Recorder } from "./recorded-lives.ts";
import { readFiles, Stage, type StageOptions, takesFileSystem } from "./stage.ts";
import { whyNoStrace } from "./strace.ts";
import { type State, statesOf } from "./writes.ts";

interface Recording {
  readonly record: Recorder;
}

interface Prepared {
  /** The files as a kill after the last write leaves them. `clean` has them after a clean close. */
  readonly killed: Files;
  readonly clean: Files;
  /** The files at the end of the second write cycle. */
  readonly older: Files;
  /** Names of the files that the last write changed, such as the active log. */
  readonly open: ReadonlySet<string>;
  /** The sizes of all files after each write. Index 0 is the empty store. */
  readonly sizes: readonly ReadonlyMap<string, number>[];
}

/** Upper bound on the file-modifying operations needed to open and close a store after a crash. */
const RECOVERY_OPERATIONS_MAX = 36;
/** A record that is written after recovery, to check that the store still works. */
const LATER_KEY = new TextEncoder().encode("written later");
const LATER_VALUE = new TextEncoder().encode("after the recovery");

const BY_RECORDING = "computed from the engine's writes and syncs, as recorded by strace";
const BY_CALLS = "strace makes the engine's system calls fail";
const IN_MEMORY = "the engine's disk is simulated in memory";
const RECORDED: ReadonlySet<string> = new Set(["crash point", "power loss"]);

export class FaultCases {
  readonly #stage: Stage;
  readonly #record: Recorder;
  #recorded: RecordedLives | undefined;
  readonly #seed: number;
  /** The expected state of the store after each write, across all write cycles. */
  readonly #states: readonly State[];
  readonly #isSynced: boolean;
  readonly #prepared: Prepared;
  /** Total number of file-modifying operations in all write cycles. */
  readonly #operations: number;

  private constructor(
    stage: Stage,
    options: StageOptions & Recording,
    seed: number,
    prepared: Prepared,
  ) {
    this.#record = options.record;
    this.#stage = stage;
    this.#seed = seed;
    this.#states = statesOf(WRITES, options.module.supports.atomicBatch);
    this.#isSynced = options.durability === "group" || options.durability === "sync";
    this.#prepared = prepared;
    this.#operations = stage.disk?.operations ?? 0;
  }

  static async prepare(options: StageOptions & Recording, seed: number): Promise<FaultCases> {
    const stage = new Stage(options, await takesFileSystem(options));
    return new FaultCases(stage, options, seed, await prepareStore(stage));
  }

  scopeOf(fault: string): FaultScope {
    const { clean, killed } = this.#prepared;
    if (Object.hasOwn(DAMAGES, fault)) {
      const of = (files: Files) => casesOf(fault as DamageName, files);
      return { possible: 2 * Math.max(of(clean), of(killed)) };
    }
    const possible = Number.MAX_SAFE_INTEGER;
    if (fault === "kill -9") return { possible, isOutside: true };
    if (this.#stage.disk === undefined) {
      const notTried = whyNoStrace();
      if (notTried !== undefined) return { possible: 0, notTried };
      if (RECORDED.has(fault)) return { possible, how: BY_RECORDING };
      return { possible, how: BY_CALLS, isOutside: true };
    }
    const how = IN_MEMORY;
    return { possible: fault === "crash point" ? 2 * this.#operations : possible, how };
  }

  /**
   * Runs case `n` of a fault. Resolves to undefined if there is no such case, or if it would change
   * nothing. Rejects if the engine's system calls cannot be recorded, in which case no case of this
   * fault can run.
   */
  async run(fault: string, n: number): Promise<CaseAnswer | undefined> {
    const random = new Random(this.#seed).split(`${fault} ${n}`);
    if (this.#stage.disk === undefined && RECORDED.has(fault)) {
      return this.#runRecorded(fault, random);
    }
    if (fault === "crash point") return this.#crash(n, random);
    if (fault === "power loss") return this.#losePower(random);
    if (fault === "full disk") return this.#starve(random);
    if (fault === "failing disk") return this.#fail(random);
    return this.#damage(fault as DamageName, n, random);
  }

  async #damage(fault: DamageName, n: number, random: Random): Promise<CaseAnswer | undefined> {
    const { clean, killed, older } = this.#prepared;
    const isClean = n % 2 === 1;
    const files = isClean ? clean : killed;
    const damage = damageOf(fault, Math.floor(n / 2), { files, older, random });
    if (damage === undefined) return undefined;
    // An older version of the active log is a valid log of an earlier state, so it is not damage.
    if (fault === "older file" && this.#prepared.open.has(damage.file)) return undefined;
    this.#stage.lay(damage.files);
    const oldest = isClean ? WRITES : this.#oldestAfter(damage);
    const verdict = await this.#openAndJudge((engine) => {
      return judgeStore(engine, this.#states, (write) => write >= oldest);
    });
    const how = isClean ? "closed" : "killed";
    return answer(verdict, `${how}, ${damage.what}`);
  }

  /**
   * Returns the oldest write to which the store may silently roll back if this file is damaged
   * after a kill. If the last write is intact after the damaged range, a crash cannot have caused
   * the damage, so the store must report it.
   */
  #oldestAfter({ file, from, to }: Damage): number {
    const { open, sizes } = this.#prepared;
    const sizeAfter = (write: number) => sizes[write]!.get(file) ?? 0;
    if (!open.has(file) || to <= sizeAfter(WRITES - 1)) return WRITES;
    return sizes.findLastIndex((_, write) => sizeAfter(write) <= from);
  }

  /** Simulates a crash at a file operation. Odd-numbered cases crash again during recovery. */
  async #crash(n: number, random: Random): Promise<CaseAnswer | undefined> {
    const at = 1 + Math.floor(n / 2);
    if (at > this.#operations) return undefined;
    this.#stage.lay(new Map());
    const disk = this.#stage.disk!;
    disk.crashAt(at, random.nextBelow(3) / 2);
    const done = await this.#writeAll(() => disk.hasCrashed);
    let what = `killed at file operation ${at}`;
    if (n % 2 === 1) {
      const again = 1 + random.nextBelow(RECOVERY_OPERATIONS_MAX);
      what += `, and again at operation ${again} of the recovery`;
      this.#stage.kill();
      disk.crashAt(again, random.nextBelow(3) / 2);
      const opened = this.#stage.open().then((engine) => engine.close());
      await opened.catch(() => {});
    }
    this.#stage.kill();
    return this.#judgeLeft(done, done.acknowledged, what);
  }

  async #losePower(random: Random): Promise<CaseAnswer> {
    this.#stage.lay(new Map());
    const disk = this.#stage.disk!;
    const at = 1 + random.nextBelow(this.#operations);
    disk.crashAt(at, random.nextBelow(3) / 2);
    const done = await this.#writeAll(() => disk.hasCrashed);
    this.#stage.losePower(random);
    const sure = this.#isSynced ? done.acknowledged : done.flushed;
    const after = this.#isSynced ? "acknowledged" : "flushed";
    const what = `power lost at file operation ${at}, after write ${sure} was ${after}`;
    return this.#judgeLeft(done, sure, what);
  }

  async #runRecorded(fault: string, random: Random): Promise<CaseAnswer> {
    this.#recorded ??= new RecordedLives(this.#record, new Random(this.#seed));
    if (fault === "power loss") return this.#loseRecorded(this.#recorded.losePower(random));
    const { files, sure, what } = this.#recorded.kill(random);
    this.#stage.lay(files);
    return this.#judgeLeft({ asked: sure + 1, acknowledged: sure, flushed: 0 }, sure, what);
  }

  async #loseRecorded({ files, sure, what }: RecordedLoss): Promise<CaseAnswer> {
    this.#stage.lay(files);
    // Any subset of the writes after the last sync may have reached the disk, not only a prefix.
    const possible = this.#states[sure]!.map((write, key) => [
      write,
      ...this.#states.slice(sure + 1).map((state) => state[key]!),
    ]);
    const verdict = await this.#openAndJudge((engine) => judgePossible(engine, possible));
    if (verdict.outcome === "detected") return answer({ ...verdict, outcome: "missingKey" }, what);
    return answer(verdict, what);
  }

  /** Makes the disk run out of space until a randomly chosen write. */
  #starve(random: Random): Promise<CaseAnswer> {
    const roomBytes = random.nextBelow(20_000);
    const freedAt = random.nextBelow(WRITES);
    return this.#writeInNeed(
      random,
      `${roomBytes} bytes of free space until write ${freedAt}`,
      (disk, n) => {
        if (n === 0) disk.capacityBytes = roomBytes + usedBytes(this.#stage.files());
        if (n === freedAt) disk.capacityBytes = Number.POSITIVE_INFINITY;
      },
    );
  }

  /** Makes a few file operations fail. Each failed operation has no effect or a partial effect. */
  #fail(random: Random): Promise<CaseAnswer> {
    const kinds = [undefined, "write", "sync", "read", "rename"] as const;
    const only = kinds[random.nextBelow(kinds.length)];
    const first = random.nextBelow(WRITES);
    const what = `EIO for ${only ?? "any operation"} starting at write ${first}`;
    return this.#writeInNeed(random, what, (disk, n) => {
      if (n < first || n > first + 2) return;
      const writtenShare = random.nextBelow(3) / 2;
      disk.failAt(1 + random.nextBelow(4), { writtenShare, ...(only && { only }) });
    });
  }

  async #writeInNeed(
    random: Random,
    what: string,
    hurt: (disk: MemoryDisk, write: number) => void,
  ): Promise<CaseAnswer> {
    this.#stage.lay(new Map());
    const engine = await this.#stage.open();
    const disk = this.#stage.disk!;
    const need = await writeInNeed(engine, (n) => hurt(disk, n));
    // Simulate a power loss only if all data must be durable: after a successful close, or at a
    // durability that syncs every write.
    if (need.isClosed || this.#isSynced) this.#stage.losePower(random);
    else this.#stage.kill();
    disk.capacityBytes = Number.POSITIVE_INFINITY;
    return this.#judgeNeed(need, what);
  }

  /** Reopens the store after all faults have been removed, and checks that nothing was lost. */
  async #judgeNeed({ possible, open }: Need, what: string): Promise<CaseAnswer> {
    const again = await this.#openAndJudge((opened) => judgePossible(opened, possible));
    const isLie = ({ outcome }: Verdict) => outcome !== "recovered" && outcome !== "detected";
    if (isLie(open)) return answer(open, what);
    const after = `${what}, then reopened`;
    if (again.outcome === "detected") return answer({ ...again, outcome: "missingKey" }, after);
    return answer(again, after);
  }

  /** Checks a store that another process has left behind. */
  judgeLeft({ dir, what, ...left }: LeftStore): Promise<CaseAnswer> {
    this.#stage.lay(readFiles(dir));
    if ("need" in left) return this.#judgeNeed(left.need, what);
    const { acknowledged } = left;
    // One more write may have been applied without being acknowledged.
    const done = { asked: acknowledged + 1, acknowledged, flushed: 0 };
    return this.#judgeLeft(done, acknowledged, what);
  }

  /** Runs all write cycles, starting from an empty store, until the simulated disk crashes. */
  async #writeAll(isOver: () => boolean): Promise<Done> {
    const done = { asked: 0, acknowledged: 0, flushed: 0 };
    try {
      await live(this.#stage, {
        onAsked: (n) => {
          done.asked = n;
        },
        onAcknowledged: async (n, engine) => {
          done.acknowledged = n;
          if (this.#isSynced || n % FLUSH_EVERY !== 0) return;
          await engine.flush();
          done.flushed = n;
        },
        onClosed: () => {
          done.flushed = done.acknowledged;
        },
      });
    } catch (error) {
      if (!isOver()) throw error;
    }
    return done;
  }

  async #judgeLeft(done: Done, sure: number, what: string): Promise<CaseAnswer> {
    const states = statesOf(done.asked, this.#stage.supports.atomicBatch);
    const verdict = await this.#openAndJudge(async (engine) => {
      const found = await judgeStore(engine, states, (write) => write >= sure);
      await engine.put(LATER_KEY, LATER_VALUE);
      return found;
    });
    // Check that a write made after recovery survives: it must not be appended after the remains of
    // a torn write.
    const next = await this.#openAndJudge(async (engine) => {
      const value = await engine.get(LATER_KEY);
      const isThere = value !== undefined && Buffer.compare(value, LATER_VALUE) === 0;
      return isThere
        ? { outcome: "recovered" }
        : { outcome: "missingKey", seen: "a write made after the recovery is missing" };
    });
    const isFine = ["recovered", "prefix"].includes(verdict.outcome);
    if (isFine && next.outcome !== "recovered") {
      const after = `${what}, then reopened a second time`;
      return answer({ ...next, outcome: "missingKey" }, after);
    }
    // An unacknowledged write may or may not be present.
    if (verdict.outcome === "prefix") return answer({ outcome: "recovered" }, what);
    // No file was damaged, so a store that refuses to open counts as having lost its data.
    if (verdict.outcome === "detected") return answer({ ...verdict, outcome: "missingKey" }, what);
    return answer(verdict, what);
  }

  async #openAndJudge(judge: (engine: Engine) => Promise<Verdict>): Promise<Verdict> {
    let engine: Engine;
    try {
      engine = await this.#stage.open();
    } catch (error) {
      return detected(error);
    }
    const verdict = await judge(engine);
    // Ignore errors from `close`: the check covers only what reads return.
    await engine.close().catch(() => {});
    return verdict;
  }
}

function usedBytes(files: Files): number {
  return [...files.values()].reduce((sum, { length }) => sum + length, 0);
}

interface Done {
  /** The last write that was issued, whether or not it was acknowledged. */
  asked: number;
  acknowledged: number;
  /** The last write that a flush or a close has covered. */
  flushed: number;
}

function answer({ outcome, seen, isInvented = false }: Verdict, what: string): CaseAnswer {
  return { outcome, what: seen === undefined ? what : `${what}: ${seen}`, isInvented };
}

/**
 * Returns the size of a file without the zeros that our engines preallocate. Records end at
 * multiples of 4 bytes.
 */
function dataBytesOf(bytes: Uint8Array): number {
  const last = bytes.findLastIndex((byte) => byte !== 0);
  return Math.min(bytes.length, 4 * Math.ceil((last + 1) / 4));
}

async function prepareStore(stage: Stage): Promise<Prepared> {
  // Only our own engines run on the in-memory disk. In the files of other engines, trailing zeros
  // may be data.
  const sizeOf = stage.disk === undefined ? ({ length }: Uint8Array) => length : dataBytesOf;
  const sizes: ReadonlyMap<string, number>[] = [new Map()];
  let [before, now, older]: Files[] = [new Map(), new Map(), new Map()];
  let open = new Set<string>();
  let killed: Files = new Map();
  stage.lay(new Map());
  await live(stage, {
    onAcknowledged: (n) => {
      before = now!;
      now = stage.files();
      sizes.push(new Map([...now].map(([name, bytes]) => [name, sizeOf(bytes)])));
      if (n === LIVES[0]! + LIVES[1]!) older = now;
    },
    onEnd: () => {
      killed = now!;
      const isChanged = ([name, bytes]: [string, Uint8Array]) => {
        const old = before!.get(name);
        return old === undefined || Buffer.compare(old, bytes) !== 0;
      };
      open = new Set([...killed].filter(isChanged).map(([name]) => name));
    },
  });
  return { killed, clean: stage.files(), older: older!, open, sizes };
}
