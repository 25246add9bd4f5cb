// Drives one engine in a differential run: opens it, applies operations, and closes or kills it and
// reopens it with another variant (a set of options). Snapshots and cursors are kept in numbered
// slots. The operations are documented in operation.ts.

import path from "node:path";
import { WriteBatch } from "../../../engines/batch.ts";
import type {
  Cursor,
  Engine,
  EngineModule,
  MaybePromise,
  Snapshot,
} from "../../../engines/engine.ts";
import { completeOptions } from "../../../engines/options.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { cloneBytes, type OpenCursor, readAllRecords, takeRecords } from "./open-cursor.ts";
import type { Operation, Range, Write } from "./operation.ts";
import type { OperationOutput } from "./output.ts";
import type { Variant } from "./variant.ts";

/** Marks a slot of an engine that has no snapshots. Reads from such a slot are skipped. */
const UNSUPPORTED = "unsupported";

export class EngineSubject {
  readonly module: EngineModule;
  readonly #dir: string;
  readonly #variants: readonly Variant[];
  variant: Variant;
  #engine: Engine | undefined;
  /** The engine's file system, if the current variant can be killed. */
  #killable: FaultyFileSystem | undefined;
  #checkpointCount = 0;
  readonly #snapshots = new Map<number, Snapshot | typeof UNSUPPORTED>();
  readonly #cursors = new Map<number, OpenCursor | typeof UNSUPPORTED>();

  /** `dir` is used only by this subject. There must be at least one variant. */
  constructor(module: EngineModule, dir: string, variants: readonly Variant[]) {
    this.module = module;
    this.#dir = dir;
    this.#variants = variants;
    this.variant = variants[0]!;
  }

  async open(): Promise<void> {
    this.#engine = await this.#openAt(path.join(this.#dir, "data"));
  }

  /** Closes the engine, if it is open. */
  async close(): Promise<void> {
    await this.#engine?.close();
    this.#engine = undefined;
  }

  /** Returns the result, or undefined if the engine's manifest does not support the operation. */
  async apply(operation: Operation): Promise<OperationOutput | undefined> {
    const engine = this.#engine!;
    switch (operation.kind) {
      case "write":
        await write(engine, operation.how, operation.writes);
        return [];
      case "get":
        return this.#get(operation.how, operation.keys, operation.snapshot);
      case "scan":
        return this.#scan(operation.range, operation.snapshot);
      case "openCursor":
        return this.#openCursor(operation.slot, operation.range, operation.snapshot);
      case "take":
        return this.#take(operation.slot, operation.records);
      case "closeCursor":
        await this.#closeCursor(operation.slot);
        return [];
      case "openSnapshot":
        await this.#closeSnapshot(operation.slot);
        this.#snapshots.set(
          operation.slot,
          engine.supports.snapshot ? engine.snapshot() : UNSUPPORTED,
        );
        return engine.supports.snapshot ? [] : undefined;
      case "closeSnapshot":
        await this.#closeSnapshot(operation.slot);
        return [];
      case "flush":
        await engine.flush();
        return [];
      case "compact":
        return this.#compact(operation.during);
      case "checkpoint":
        return this.#checkpoint(operation.during);
      case "verify":
        return this.#verify();
      case "reopen":
        return this.#reopen(operation.how, operation.variant);
    }
  }

  #openAt(dir: string): Promise<Engine> {
    const { files, ...options } = this.variant;
    this.#killable = files === "killable" ? new FaultyFileSystem() : undefined;
    const fileSystem = this.#killable ?? nodeFileSystem;
    return this.module.open(completeOptions({ dir, fileSystem, ...options }));
  }

  async #get(
    how: "get" | "getMany",
    keys: readonly Uint8Array[],
    slot: number | undefined,
  ): Promise<OperationOutput | undefined> {
    const snapshot = this.#getSnapshot(slot);
    if (snapshot === UNSUPPORTED) return undefined;
    const engine = this.#engine!;
    const values =
      how === "getMany"
        ? await engine.getMany(keys, snapshot)
        : [await engine.get(keys[0]!, snapshot)];
    const output = values.map((value) => value && cloneBytes(value));
    // The caller owns the returned buffers, so overwriting them must not affect the engine.
    for (const value of values) value?.fill(0xee);
    return output;
  }

  async #scan(range: Range, slot: number | undefined): Promise<OperationOutput | undefined> {
    const snapshot = this.#getSnapshot(slot);
    if (snapshot === UNSUPPORTED) return undefined;
    const opened = {
      cursor: this.#startScan(range, snapshot),
      snapshot: slot,
      chunk: undefined,
      at: 0,
    };
    const output = await takeRecords(opened, Number.POSITIVE_INFINITY);
    await opened.cursor.close();
    return output;
  }

  async #openCursor(
    slot: number,
    range: Range,
    snapshotSlot: number | undefined,
  ): Promise<OperationOutput | undefined> {
    await this.#closeCursor(slot);
    const snapshot = this.#getSnapshot(snapshotSlot);
    if (snapshot === UNSUPPORTED) {
      this.#cursors.set(slot, UNSUPPORTED);
      return undefined;
    }
    const cursor = this.#startScan(range, snapshot);
    this.#cursors.set(slot, { cursor, snapshot: snapshotSlot, chunk: undefined, at: 0 });
    return [];
  }

  async #take(slot: number, records: number): Promise<OperationOutput | undefined> {
    const opened = this.#cursors.get(slot);
    if (opened === UNSUPPORTED) return undefined;
    return opened === undefined ? [] : takeRecords(opened, records);
  }

  #startScan(range: Range, snapshot: Snapshot | undefined): Cursor {
    return this.#engine!.scan(snapshot === undefined ? range : { ...range, snapshot });
  }

  async #compact(during: readonly Write[]): Promise<OperationOutput | undefined> {
    const engine = this.#engine!;
    // The writes are applied even without compaction, so that all engines keep the same state.
    const compacting = engine.supports.compact ? engine.compact() : undefined;
    await Promise.all([compacting, write(engine, "single", during)]);
    return compacting === undefined ? undefined : [];
  }

  /**
   * Returns the contents of the checkpoint, then modifies it, which must not affect the original.
   */
  async #checkpoint(during: readonly Write[]): Promise<OperationOutput | undefined> {
    const engine = this.#engine!;
    const dir = path.join(this.#dir, `copy${this.#checkpointCount++}`);
    const copying = engine.supports.checkpoint ? engine.checkpoint(dir) : undefined;
    await Promise.all([copying, write(engine, "single", during)]);
    if (copying === undefined) return undefined;
    const { files: _, ...options } = this.variant;
    const fileSystem = nodeFileSystem;
    const copy = await this.module.open(
      completeOptions({ dir, fileSystem, errorIfMissing: true, ...options }),
    );
    try {
      const output = await readAllRecords(copy);
      for (const key of [output[0], output.at(-2)]) {
        if (key === undefined) continue;
        await copy.put(key, key);
        await copy.delete(key);
      }
      if (copy.supports.compact) await copy.compact();
      return output;
    } finally {
      await copy.close();
    }
  }

  async #verify(): Promise<OperationOutput | undefined> {
    if (!this.#engine!.supports.verify) return undefined;
    const { problems } = await this.#engine!.verify();
    return problems.map(({ file, offset, message }) =>
      Buffer.from(`${path.basename(file)} at ${offset}: ${message}`),
    );
  }

  async #reopen(
    how: "close" | "closeEngineOnly" | "kill",
    variant: number,
  ): Promise<OperationOutput> {
    if (how === "kill" && this.#killable !== undefined) await this.#kill(this.#killable);
    else {
      if (how !== "closeEngineOnly") await this.#closeSlots();
      await this.close();
    }
    this.#cursors.clear();
    this.#snapshots.clear();
    this.variant = this.#variants[variant % this.#variants.length]!;
    await this.open();
    return readAllRecords(this.#engine!);
  }

  /**
   * Acknowledged writes survive a kill, except at durability `memory`, which needs a flush first.
   */
  async #kill(fileSystem: FaultyFileSystem): Promise<void> {
    if (this.variant.durability === "memory") await this.#engine!.flush();
    fileSystem.crashed = true;
    fileSystem.simulateExit();
    this.#engine = undefined;
  }

  async #closeSlots(): Promise<void> {
    for (const slot of [...this.#cursors.keys()]) await this.#closeCursor(slot);
    for (const slot of [...this.#snapshots.keys()]) await this.#closeSnapshot(slot);
  }

  async #closeCursor(slot: number): Promise<void> {
    const opened = this.#cursors.get(slot);
    this.#cursors.delete(slot);
    if (opened !== undefined && opened !== UNSUPPORTED) await opened.cursor.close();
  }

  /** Closes the cursors that read from the snapshot first, as the model does. */
  async #closeSnapshot(slot: number): Promise<void> {
    for (const [cursorSlot, opened] of [...this.#cursors]) {
      if (opened !== UNSUPPORTED && opened.snapshot === slot) await this.#closeCursor(cursorSlot);
    }
    const snapshot = this.#snapshots.get(slot);
    this.#snapshots.delete(slot);
    if (snapshot !== undefined && snapshot !== UNSUPPORTED) snapshot.close();
  }

  #getSnapshot(slot: number | undefined): Snapshot | typeof UNSUPPORTED | undefined {
    return slot === undefined ? undefined : this.#snapshots.get(slot);
  }
}

async function write(
  engine: Engine,
  how: "single" | "tick" | "batch",
  writes: readonly Write[],
): Promise<void> {
  if (how === "batch") {
    const batch = new WriteBatch();
    for (const { key, value } of writes) {
      if (value === undefined) batch.delete(key);
      else batch.put(key, value);
    }
    return engine.batch(batch);
  }
  const acknowledgements: MaybePromise<void>[] = [];
  for (const { key, value } of writes) {
    // The caller may reuse the key buffer as soon as the call returns.
    const borrowed = key.slice();
    const done = value === undefined ? engine.delete(borrowed) : engine.put(borrowed, value);
    borrowed.fill(0xee);
    if (how === "single") await done;
    else acknowledgements.push(done);
  }
  await Promise.all(acknowledgements);
}
