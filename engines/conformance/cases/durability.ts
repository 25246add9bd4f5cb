// Uses a simulated disk to test guarantees that killing a process cannot test: the state after a
// power loss at the durability levels `group` (group commit) and `sync` (one sync per write; rule
// R6 in engines/engine.ts), and a batch that is interrupted at each of its writes.
//
// An engine that does not use `options.fileSystem` cannot be tested in this way; the cases then
// throw InconclusiveError.

import path from "node:path";
import { WriteBatch } from "../../batch.ts";
import type { Durability, Engine } from "../../engine.ts";
import { listDataFiles, putFile } from "../../storage/file-tree.ts";
import type { File, FileSystem, FolderLock, OpenMode } from "../../storage/filesystem.ts";
import { encodeText, makePattern } from "../bytes.ts";
import { batchMirrored, expectValue, putNumbered } from "../calls.ts";
import {
  type CaseContext,
  type ConformanceCase,
  expectState,
  type OpenOverrides,
  WRITE_CALLS,
} from "../case.ts";
import { expect, InconclusiveError } from "../expect.ts";
import type { Model } from "../model.ts";
import {
  applyConcurrently,
  applyToEngine,
  type CrashedStore,
  expectPrefix,
  findNextOperation,
  OLD_STORE_OPERATIONS,
  SINGLE_CHANGES,
} from "./crash-plan.ts";

const ROUNDS = 3;
const CLIENTS = 8;
/** An old store is written with many clients, since an engine may delay each group commit. */
const OLD_STORE_CLIENTS = 100;
/** An old store loses power after this many of its first rotations, and again at the end. */
const ROTATIONS_MAX = 2;
const FLUSHED_WRITES = 200;
/** The number of writes issued in one tick, each of which must get its own sync at level `sync`. */
const WRITES_PER_TICK = 8;
/** More file operations than any engine needs for the batch. */
const BATCH_OPERATIONS_MAX = 64;

function requireSimulatedDisk(disk: CrashDisk, dir: string): void {
  const untracked = disk.findUntrackedFile(dir);
  if (untracked === undefined) return;
  throw new InconclusiveError(
    `inconclusive: the engine writes ${untracked.slice(dir.length + 1)} to the real disk, ` +
      "not to the simulated one",
  );
}

/**
 * An open store on a simulated disk. A power loss only copies what would survive it, so the store
 * can go on to further ones.
 */
class PoweredStore {
  readonly disk: CrashDisk;
  readonly engine: Engine;
  readonly #context: CaseContext;
  readonly #dir: string;
  readonly #overrides: OpenOverrides;
  readonly #losses: CrashedStore[] = [];
  /** The number of operations so far, which have all been acknowledged. */
  operations = 0;

  private constructor(
    context: CaseContext,
    { dir, disk, engine }: { dir: string; disk: CrashDisk; engine: Engine },
    overrides: OpenOverrides,
  ) {
    this.#context = context;
    this.#dir = dir;
    this.disk = disk;
    this.engine = engine;
    this.#overrides = overrides;
  }

  static async open(context: CaseContext, overrides: OpenOverrides): Promise<PoweredStore> {
    const dir = context.newDir();
    const disk = new CrashDisk(context.fileSystem);
    const engine = await context.open(dir, { ...overrides, fileSystem: disk });
    return new PoweredStore(context, { dir, disk, engine }, overrides);
  }

  /** Throws InconclusiveError if the engine bypasses the simulated disk. */
  async write(count: number, clients: number): Promise<void> {
    const first = this.operations;
    this.operations += count;
    await applyConcurrently(this.engine, { first, end: this.operations, clients });
    requireSimulatedDisk(this.disk, this.#dir);
  }

  /** Loses power right after each kind of write, before a later one can sync it. */
  async losePowerAfterSingleChanges(label: string): Promise<void> {
    for (const kind of SINGLE_CHANGES) {
      await this.write(findNextOperation(kind, this.operations) + 1 - this.operations, 1);
      this.losePower(label);
    }
  }

  losePower(label: string): void {
    const dir = this.#context.newDir();
    const acknowledged = this.operations - 1;
    this.disk.copySurvivors(this.#dir, dir);
    const lost = this.disk.describeUnsynced(this.#dir);
    this.#losses.push({
      dir,
      overrides: this.#overrides,
      acknowledged,
      started: acknowledged,
      mayLoseAcknowledged: false,
      at:
        `seed ${this.#context.seed}, ${label}, power lost after operation ${acknowledged}` +
        (lost === "" ? "" : ` (${lost})`),
    });
  }

  /** Closes the store, and checks what each power loss has left of it. */
  async check(): Promise<void> {
    await this.#context.close(this.engine);
    for (const loss of this.#losses) await expectPrefix(this.#context, loss);
  }
}

async function losePower(
  context: CaseContext,
  durability: Durability,
  writeGrouping: "one" | "tick",
): Promise<void> {
  for (let round = 1; round <= ROUNDS; round++) {
    const store = await PoweredStore.open(context, { durability, writeGrouping });
    await store.write(20 + context.random.below(150), writeGrouping === "one" ? 1 : CLIENTS);
    store.losePower(`round ${round}`);
    if (round === ROUNDS) await store.losePowerAfterSingleChanges(`round ${round}`);
    await store.check();
  }
}

async function losePowerInOldStore(context: CaseContext, durability: Durability): Promise<void> {
  const store = await PoweredStore.open(context, { durability, writeGrouping: "tick" });
  const { disk, engine } = store;
  await store.write(1, 1);
  disk.skipsRealSyncs = true;
  let rotations = 0;
  while (store.operations < OLD_STORE_OPERATIONS) {
    const { createdFiles } = disk;
    await store.write(OLD_STORE_CLIENTS, OLD_STORE_CLIENTS);
    // Only for a while after a rotation do some engines have two logs to replay.
    if (disk.createdFiles > createdFiles && rotations++ < ROTATIONS_MAX)
      store.losePower("soon after a file was created");
  }
  store.losePower("old store");
  // Some engines replace their log only when they are told to.
  if (context.supports.compact) {
    await engine.compact();
    await store.write(20, 1);
    store.losePower("compacted");
  }
  await store.check();
}

function createOldStoreCase(durability: Durability): ConformanceCase {
  return {
    name: `power: an old store keeps all acknowledged writes through a power loss at ${durability}`,
    rule: "R6",
    needs: ["persistent"],
    calls: WRITE_CALLS,
    crash: { kind: "power" },
    durability,
    run: (context) => losePowerInOldStore(context, durability),
  };
}

function createPowerLossCase(
  durability: Durability,
  writeGrouping: "one" | "tick",
): ConformanceCase {
  const clients =
    writeGrouping === "one" ? "one client" : `${CLIENTS} clients with writes grouped per tick`;
  return {
    name:
      `power: a power loss at ${durability} keeps a prefix that ` +
      `includes all acknowledged writes, ${clients}`,
    rule: "R6",
    needs: ["persistent"],
    calls: WRITE_CALLS,
    crash: { kind: "power", writeGrouping },
    durability,
    run: (context) => losePower(context, durability, writeGrouping),
  };
}

/**
 * Simulates a power loss after unsynced writes, and expects all data that was flushed before them.
 */
async function losePowerAfterFlush(context: CaseContext): Promise<void> {
  const dir = context.newDir();
  const disk = new CrashDisk(context.fileSystem);
  const engine = await context.open(dir, { durability: "os", fileSystem: disk });
  for (let n = 0; n < FLUSHED_WRITES; n++) await applyToEngine(engine, n);
  await engine.flush();
  for (let n = 0; n < FLUSHED_WRITES; n++) await applyToEngine(engine, FLUSHED_WRITES + n);
  const survivorsDir = context.newDir();
  disk.copySurvivors(dir, survivorsDir);
  requireSimulatedDisk(disk, dir);
  await engine.close();
  await expectPrefix(context, {
    dir: survivorsDir,
    overrides: { durability: "os" },
    acknowledged: FLUSHED_WRITES - 1,
    started: 2 * FLUSHED_WRITES - 1,
    mayLoseAcknowledged: false,
    mayHaveHoles: true,
    at: `power lost after ${FLUSHED_WRITES} writes, a flush, and ${FLUSHED_WRITES} more`,
  });
}

async function expectSyncPerWrite(context: CaseContext): Promise<void> {
  const dir = context.newDir();
  const disk = new CrashDisk(context.fileSystem);
  const engine = await context.open(dir, { durability: "sync", fileSystem: disk });
  await engine.put(encodeText("first"), encodeText("v"));
  requireSimulatedDisk(disk, dir);
  const before = disk.syncs;
  const writes = [];
  for (let i = 0; i < WRITES_PER_TICK; i++)
    writes.push(engine.put(encodeText(`k${i}`), makePattern(i, 50)));
  await Promise.all(writes);
  const syncs = disk.syncs - before;
  expect(
    syncs >= WRITES_PER_TICK,
    () => `${WRITES_PER_TICK} writes issued in one tick at level sync caused only ${syncs} syncs`,
  );
}

function buildTestBatch(): WriteBatch {
  const batch = new WriteBatch();
  for (let i = 0; i < 6; i++) {
    if (i % 3 === 1) batch.delete(encodeText(`k${i}`));
    else batch.put(encodeText(`k${i}`), makePattern(100 + i, i === 3 ? 9000 : 60));
  }
  return batch;
}

/**
 * Simulates a kill at file operation `operation` of a batch, and checks that the batch is atomic.
 * Returns false if the batch finished before that operation.
 */
async function dieInBatch(
  context: CaseContext,
  operation: number,
  partial: number,
): Promise<boolean> {
  const dir = context.newDir();
  const disk = new CrashDisk(context.fileSystem);
  context.onFinish(() => disk.kill());
  const engine = await context.module.open(context.engineOptions(dir, { fileSystem: disk }));
  const before = await putNumbered(engine, 5, 40);
  requireSimulatedDisk(disk, dir);
  const after = before.copy();
  disk.dieAt(disk.operations + operation, partial);
  let acknowledged = true;
  try {
    await batchMirrored(engine, after, buildTestBatch());
  } catch {
    acknowledged = false;
  }
  const reached = disk.isDead;
  disk.kill();
  try {
    await engine.close();
  } catch {
    // The simulated process is dead, so its errors are not observable.
  }
  const reopened = await context.open(dir);
  const at = `killed at file operation ${operation}, with ${partial * 100}% of it done`;
  // One key of the batch shows which of the two states to expect.
  const applied = acknowledged || (await reopened.get(encodeText("k1"))) === undefined;
  await expectExactly(
    reopened,
    applied ? after : before,
    `${at}: the batch was only partly applied`,
  );
  return reached;
}

async function expectExactly(engine: Engine, model: Model, label: string): Promise<void> {
  for (let i = 0; i < 6; i++) {
    const key = encodeText(`k${i}`);
    await expectValue(engine, key, model.get(key), `${label}: get k${i}`);
  }
  await expectState(engine, model, label);
}

async function interruptAtEveryWrite(context: CaseContext): Promise<void> {
  for (const partial of [0, 0.5]) {
    for (let operation = 1; operation <= BATCH_OPERATIONS_MAX; operation++) {
      if (!(await dieInBatch(context, operation, partial))) break;
    }
  }
}

const LEVELS = ["group", "sync"] as const;

export const durabilityCases: readonly ConformanceCase[] = [
  {
    name: "power: a batch interrupted at any of its writes is applied entirely or not at all",
    rule: "batch",
    needs: ["persistent", "atomicBatch"],
    calls: ["batch"],
    crash: { kind: "kill" },
    run: interruptAtEveryWrite,
  },
  {
    name: "power: a power loss at level os keeps all flushed writes, despite later unflushed ones",
    rule: "flush",
    needs: ["persistent"],
    calls: ["flush"],
    crash: { kind: "power" },
    durability: "os",
    run: losePowerAfterFlush,
  },
  ...LEVELS.flatMap((level) => [
    createPowerLossCase(level, "one"),
    createPowerLossCase(level, "tick"),
  ]),
  {
    name: "power: at level sync, each write gets its own fdatasync",
    rule: "R6",
    needs: ["persistent"],
    calls: ["put"],
    crash: { kind: "power" },
    durability: "sync",
    run: expectSyncPerWrite,
  },
  ...LEVELS.map(createOldStoreCase),
];

/** A change of a file since its last sync. */
type Change =
  | { readonly kind: "write"; readonly bytes: Uint8Array; readonly at: number }
  | { readonly kind: "truncate"; readonly sizeBytes: number };

/** A file on the device, independent of its name. */
interface Inode {
  /** A view of the start of a buffer that has room to grow, and only zeros behind the view. */
  synced: Uint8Array;
  pending: Change[];
}

// Simulates a process kill and a power loss on top of any file system.
//
//  - `dieAt` kills the process: the mutating operation with that number, and all later ones, throw.
//    Earlier writes are in the kernel's page cache, which the underlying folder represents.
//  - `copySurvivors` copies what survives a power loss in the worst case: each file with its
//    content at its last sync, and each folder with its entries at its last sync.
//
// Invariants:
//  I1. `synced` is the content that a file had when its last completed sync began.
//  I2. `#durable` has the entries of each folder at its last sync, even if they have changed since.

class CrashDisk implements FileSystem {
  readonly #base: FileSystem;
  readonly #live = new Map<string, Inode>();
  readonly #durable = new Map<string, Inode>();
  readonly #files: File[] = [];
  readonly #locks: FolderLock[] = [];
  #diesAt = Number.POSITIVE_INFINITY;
  #partial = 0;
  /** The number of mutating operations: open, write, truncate, sync, rename, remove, syncDir. */
  operations = 0;
  /** The number of file syncs. */
  syncs = 0;
  createdFiles = 0;
  /** Whether syncs take no time. A real one shows whether an engine waits for it. */
  skipsRealSyncs = false;
  /** Whether the simulated process has been killed. */
  isDead = false;

  constructor(base: FileSystem) {
    this.#base = base;
  }

  /**
   * Fails the mutating operation number `operation`, counted as in `operations`, and all later
   * ones. If it is a write, the fraction `partial` (0 to 1) of its bytes is still written.
   */
  dieAt(operation: number, partial: number): void {
    this.#diesAt = operation;
    this.#partial = partial;
  }

  /** Kills the simulated process: closes its files and releases its locks, as the kernel does. */
  kill(): void {
    this.isDead = true;
    for (const file of this.#files) file.closeSync();
    for (const lock of this.#locks) lock.release();
  }

  /** Returns a file under `dir` that was not written through this file system, if there is one. */
  findUntrackedFile(dir: string): string | undefined {
    return listDataFiles(this.#base, dir).find((file) => !this.#live.has(file));
  }

  /** Copies the files of `from` that survive a power loss to the new folder `to`. */
  copySurvivors(from: string, to: string): void {
    this.#base.makeDirSync(to);
    for (const [name, { synced }] of this.#durable) {
      const relative = path.relative(from, name);
      if (relative.startsWith("..")) continue;
      const target = path.join(to, relative);
      putFile(this.#base, target, synced);
    }
  }

  /** Describes the data in `dir` that a power loss would destroy; empty if there is none. */
  describeUnsynced(dir: string): string {
    const losses: string[] = [];
    for (const [name, inode] of this.#live) {
      if (path.relative(dir, name).startsWith("..")) continue;
      const relativeName = path.relative(dir, name);
      if (inode.pending.length > 0) losses.push(`${relativeName} was written but not synced`);
      else if (this.#durable.get(name) !== inode) {
        losses.push(`${relativeName} is in a folder that was not synced (syncDirSync)`);
      }
    }
    return losses.join("; ");
  }

  openSync(filePath: string, mode: OpenMode): File {
    if (mode === "read") return this.#registerFile(this.#base.openSync(filePath, mode));
    const existed = this.#base.existsSync(filePath);
    if (!existed) this.#countMutation();
    if (!existed) this.createdFiles++;
    const file = this.#registerFile(this.#base.openSync(filePath, mode));
    let inode = this.#live.get(filePath);
    if (inode === undefined || !existed) {
      const synced = new Uint8Array(existed ? this.#base.readFileSync(filePath) : []);
      inode = { synced, pending: [] };
    }
    this.#live.set(filePath, inode);
    return this.#trackChanges(file, inode);
  }

  renameSync(from: string, to: string): void {
    this.#countMutation();
    this.#base.renameSync(from, to);
    const inode = this.#live.get(from);
    this.#live.delete(from);
    if (inode === undefined) this.#live.delete(to);
    else this.#live.set(to, inode);
  }

  removeSync(filePath: string): void {
    this.#countMutation();
    this.#base.removeSync(filePath);
    this.#live.delete(filePath);
  }

  syncDirSync(dir: string): void {
    this.#countMutation();
    if (!this.skipsRealSyncs) this.#base.syncDirSync(dir);
    const isHere = (name: string) => path.dirname(name) === path.normalize(dir);
    for (const name of this.#durable.keys()) if (isHere(name)) this.#durable.delete(name);
    for (const [name, inode] of this.#live) if (isHere(name)) this.#durable.set(name, inode);
  }

  lockSync(dir: string): FolderLock {
    const lock = this.#base.lockSync(dir);
    this.#locks.push(lock);
    return lock;
  }

  listSync(dir: string): string[] {
    return this.#base.listSync(dir);
  }

  existsSync(filePath: string): boolean {
    return this.#base.existsSync(filePath);
  }

  readFileSync(filePath: string): Uint8Array {
    return this.#base.readFileSync(filePath);
  }

  makeDirSync(dir: string): void {
    this.#base.makeDirSync(dir);
  }

  #trackChanges(file: File, inode: Inode): File {
    return {
      path: file.path,
      readSync: (...range) => file.readSync(...range),
      read: (...range) => file.read(...range),
      sizeSync: () => file.sizeSync(),
      closeSync: () => file.closeSync(),
      writeSync: (buffer, offset, length, position) => {
        const write = (count: number) => {
          file.writeSync(buffer, offset, count, position);
          // Copied, since the caller reuses its buffers; `slice` of a Node buffer would only create
          // a view.
          const bytes = new Uint8Array(buffer.subarray(offset, offset + count));
          inode.pending.push({ kind: "write", bytes, at: position });
        };
        this.#countMutation(() => write(Math.floor(length * this.#partial)));
        write(length);
      },
      truncateSync: (sizeBytes) => {
        this.#countMutation();
        file.truncateSync(sizeBytes);
        inode.pending.push({ kind: "truncate", sizeBytes });
      },
      syncSync: () => {
        this.#countMutation();
        if (!this.skipsRealSyncs) file.syncSync();
        this.#markDurable(inode, inode.pending.length);
      },
      sync: async () => {
        this.#countMutation();
        const covered = [...inode.pending];
        await (this.skipsRealSyncs ? undefined : file.sync());
        // A concurrent sync may already have covered some of these changes.
        const isCovered = new Set(covered);
        this.#markDurable(inode, inode.pending.filter((change) => isCovered.has(change)).length);
      },
    };
  }

  /** Marks the first `count` pending changes of the file as durable (I1). */
  #markDurable(inode: Inode, count: number): void {
    this.syncs++;
    for (const change of inode.pending.splice(0, count)) {
      if (change.kind === "truncate") inode.synced = resize(inode.synced, change.sizeBytes);
      else {
        const end = change.at + change.bytes.length;
        inode.synced = resize(inode.synced, Math.max(inode.synced.length, end));
        inode.synced.set(change.bytes, change.at);
      }
    }
  }

  /**
   * Counts a mutating operation, and throws if the process is dead. `before` runs first if the
   * process dies at this operation.
   */
  #countMutation(before: () => void = () => {}): void {
    if (!this.isDead && ++this.operations < this.#diesAt) return;
    if (!this.isDead) before();
    this.isDead = true;
    throw Object.assign(new Error("EIO: the simulated process was killed"), { code: "EIO" });
  }

  #registerFile(file: File): File {
    this.#files.push(file);
    return file;
  }
}

/** Resizes the content of an inode. Its buffer doubles, so that appends do not copy the file. */
function resize(content: Uint8Array, sizeBytes: number): Uint8Array {
  content.fill(0, sizeBytes);
  if (sizeBytes <= content.buffer.byteLength) return new Uint8Array(content.buffer, 0, sizeBytes);
  const grown = new Uint8Array(Math.max(sizeBytes, 2 * content.length));
  grown.set(content);
  return grown.subarray(0, sizeBytes);
}
