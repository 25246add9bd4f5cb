// Goal: a repair copies all intact records of a damaged store to a new store, and reports every key
// that is missing or stale there. Method: build stores of several files with known records, damage
// each kind of file, and compare the repaired store with the original.
//
// In a repair's report, `losses` lists the damaged regions, with `hasNameless` set if some of their
// keys cannot be identified. `older` lists the keys whose saved value may be stale. `suspects`
// counts further values that may be stale because of unidentified keys; `atMost` bounds how many
// really are.

import path from "node:path";
import { describe, expect, test } from "vitest";
import type { EngineModule } from "../../../engines/engine.ts";
import type { File, FileSystem, FolderLock } from "../../../engines/storage/filesystem.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { type RepairedStore, repairStore } from "../../../engines/verify/repair-store.ts";
import { verifyFolder } from "../../../engines/verify/verify-folder.ts";
import { Random } from "../../../workloads/random.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import {
  bytes,
  getSmallFileSettings,
  OWN_ENGINES,
  open,
  readContents,
  text,
} from "../support/stores.ts";
import { expectSameFiles } from "../support/tiny-store.ts";

const SEEDS = process.env.RINGBENCH_NIGHTLY === "1" ? 100 : 12;
const DIR = "/store";
const OUT = "/repaired";
const KEYS = 150;
const ROUNDS = 3;

/** The values of odd keys are large enough for `lsm` to store them in value files. */
const valueAt = (key: number, round: number): string =>
  `${key} ${round} ${"v".repeat(key % 2 === 0 ? 290 : 300)}`;

type Files = Map<string, Uint8Array>;

interface BuiltStore {
  readonly files: Files;
  readonly expected: Map<string, string>;
}

/**
 * Writes each key three times and deletes every tenth, then closes the store or kills the process.
 */
async function buildStore(module: EngineModule, isClosed: boolean): Promise<BuiltStore> {
  const disk = new MemoryDisk();
  const settings = getSmallFileSettings(module);
  const engine = await open(module, DIR, { fileSystem: disk.mount(), settings });
  for (let round = 0; round < ROUNDS; round++) {
    for (let i = 0; i < KEYS; i++) await engine.put(bytes(`k${i}`), bytes(valueAt(i, round)));
  }
  for (let i = 0; i < KEYS; i += 10) await engine.delete(bytes(`k${i}`));
  const expected = await readContents(engine);
  if (isClosed) await engine.close();
  else disk.kill();
  return { files: new Map(disk.files()), expected };
}

interface RepairTestOptions {
  /** Whether to omit the values that may be stale. */
  readonly omitsOlder?: boolean;
  /** Whether the machine has restarted since the store was written. */
  readonly isRestarted?: boolean;
}

/**
 * Repairs the files, checks the invariants of every repair, and returns the report and the saved
 * records.
 */
async function runRepair(
  module: EngineModule,
  files: Files,
  { isRestarted = false, ...repairOptions }: RepairTestOptions = {},
) {
  const disk = new MemoryDisk(files);
  if (isRestarted) disk.losePower();
  const fileSystem = disk.mount();
  const report = await repairStore({ dir: DIR, out: OUT, fileSystem, ...repairOptions });
  const left = [...disk.files()].filter(([file]) => file.startsWith(`${DIR}/`));
  expectSameFiles(new Map(left), files, "the damaged store");
  if (!fileSystem.existsSync(OUT)) {
    expect(report).toMatchObject({ recordsFound: 0, recordsSaved: 0 });
    expect(report.losses.length).toBeGreaterThan(0);
    return { report, saved: new Map<string, string>() };
  }
  const { problems } = await verifyFolder({ dir: OUT, fileSystem });
  expect(problems).toEqual([]);
  const engine = await open(module, OUT, { fileSystem });
  const saved = await readContents(engine);
  await engine.close();
  expect(saved.size).toBe(report.recordsSaved);
  return { report, saved };
}

const decodeKeys = (keys: readonly Uint8Array[] = []): string[] => keys.map((key) => text(key)!);

/** Returns the keys whose newest record was not saved, and that the report does not mention. */
function findUnreportedKeys(
  { losses, older, notes }: RepairedStore,
  saved: Map<string, string>,
  original: BuiltStore,
) {
  const named = new Set([
    ...losses.flatMap(({ lost }) => decodeKeys(lost.keys)),
    ...decodeKeys(older.keys),
    ...notes.flatMap(({ keys }) => decodeKeys(keys)),
  ]);
  const isInRange = (key: string): boolean =>
    losses.some(({ from, to }) => {
      if (from === undefined && to === undefined) return false;
      return key >= (text(from) ?? "") && (to === undefined || key <= text(to)!);
    });
  const keys = new Set([...original.expected.keys(), ...saved.keys()]);
  return [...keys].filter((key) => {
    if (saved.get(key) === original.expected.get(key) || named.has(key)) return false;
    // For a damaged table block the report has only a key range, but stale keys must be listed.
    return saved.has(key) || !isInRange(key);
  });
}

function flipBits(files: Files, file: string, at: number, mask = 4): Files {
  const content = files.get(file)!.slice();
  content[at]! ^= mask;
  return new Map(files).set(file, content);
}

/**
 * Lists the damaged files. Notes count too: a hint file may prove that newer records supersede the
 * damage, which is then not a loss.
 */
const listDamagedFiles = ({ losses, notes }: RepairedStore): string[] => [
  ...new Set([...losses, ...notes].map(({ file }) => file)),
];

const isDataFile = (file: string): boolean => /\.(log|snap|sst|val)$/.test(file);

describe.each(OWN_ENGINES)("$name", (module) => {
  test.each([true, false])(
    "an intact store is copied completely (closed: %s)",
    async (isClosed) => {
      const { files, expected } = await buildStore(module, isClosed);
      const { report, saved } = await runRepair(module, files);
      expect(saved).toEqual(expected);
      expect(report).toMatchObject({ losses: [], older: { count: 0 }, suspects: undefined });
    },
  );

  test.each([false, true])(
    "zeros in an open log lose only the records in them (restarted: %s)",
    async (restarted) => {
      const original = await buildStore(module, false);
      const [file, content] = [...original.files].findLast(([name]) => name.endsWith(".log"))!;
      const zeroed = content.slice().fill(0, 1024, 1536);
      const files = new Map(original.files).set(file, zeroed);
      const { report, saved } = await runRepair(module, files, { isRestarted: restarted });
      // The zeros also erased some keys, so the report cannot list them.
      expect(report.losses).toMatchObject([{ file, hasNameless: true }]);
      expect(original.expected.size - saved.size).toBeLessThan(20);
      expect(findUnreportedKeys(report, saved, original).length).toBeLessThan(20);
    },
  );

  test("a changed byte loses few records, and every loss is reported", async () => {
    let damaged = 0;
    for (const isClosed of [true, false]) {
      const original = await buildStore(module, isClosed);
      for (let seed = 1; seed <= SEEDS; seed++) {
        const random = new Random(seed);
        const below = (bound: number): number => random.nextBelow(bound);
        const names = [...original.files.keys()].filter(isDataFile);
        const file = names[below(names.length)]!;
        const at = below(original.files.get(file)!.length);
        const files = flipBits(original.files, file, at, 1 + below(255));
        const { report, saved } = await runRepair(module, files);
        const label = `${module.name}, closed: ${isClosed}, seed ${seed}: ${file}, byte ${at}`;
        const wrong = findUnreportedKeys(report, saved, original);
        // If a record's header or key is damaged, its key is unknown, and only its offset is
        // reported.
        const isValue = original.files.get(file)![at] === "v".charCodeAt(0);
        const isOffsetReported = report.losses.some(({ file: where, offset, bytes: length }) => {
          return where === file && at >= offset && at < offset + length;
        });
        expect(wrong.length, `${label}: ${wrong}`).toBeLessThanOrEqual(
          isOffsetReported && !isValue ? 1 : 0,
        );
        const differing = [...original.expected].filter(([key, value]) => saved.get(key) !== value);
        expect(differing.length, label).toBeLessThanOrEqual(4);
        if (differing.length > 0) {
          damaged++;
          expect(report.losses.length + report.notes.length, label).toBeGreaterThan(0);
        }
      }
    }
    expect(damaged).toBeGreaterThan(0);
  });

  test("a truncated file loses only the records after the cut", async () => {
    const original = await buildStore(module, true);
    for (const file of [...original.files.keys()].filter(isDataFile)) {
      const content = original.files.get(file)!;
      const files = new Map(original.files).set(
        file,
        content.slice(0, Math.floor(content.length / 2)),
      );
      const { report, saved } = await runRepair(module, files);
      expect(listDamagedFiles(report)).toEqual([file]);
      expect(report.recordsFound).toBeGreaterThan(0);
      // The keys after the cut are unknown, unless a hint file lists them.
      const older = findUnreportedKeys(report, saved, original).filter((key) => saved.has(key));
      expect(report.suspects?.atMost ?? 0, file).toBeGreaterThanOrEqual(older.length);
    }
  });

  test("a missing file is reported, and possibly stale values are counted", async () => {
    const original = await buildStore(module, true);
    for (const file of [...original.files.keys()].filter(isDataFile)) {
      const files = new Map(original.files);
      files.delete(file);
      const { report, saved } = await runRepair(module, files);
      expect(listDamagedFiles(report)).toEqual([file]);
      const wrong = [...saved].filter(([key, value]) => original.expected.get(key) !== value);
      const reported = report.older.count + (report.suspects?.atMost ?? 0);
      expect(reported, file).toBeGreaterThanOrEqual(wrong.length);
    }
  });

  test.each(["MANIFEST", "ENGINE"])("damage in %s loses no data", async (name) => {
    const original = await buildStore(module, true);
    const file = path.join(DIR, name);
    for (let at = 0; at < original.files.get(file)!.length; at += 7) {
      const { report, saved } = await runRepair(module, flipBits(original.files, file, at));
      expect(saved, `${name}, byte ${at}`).toEqual(original.expected);
      expect(report.notes.map((note) => note.file)).toContain(file);
      expect(report).toMatchObject({ losses: [], older: { count: 0 } });
    }
  });

  test("a MANIFEST with a changed byte still provides the file lengths", async () => {
    const original = await buildStore(module, true);
    const manifest = path.join(DIR, "MANIFEST");
    const last = [...original.files.keys()].findLast((name) => name.endsWith(".log"))!;
    for (let at = 0; at < original.files.get(manifest)!.length; at += 7) {
      const files = flipBits(original.files, manifest, at);
      const length = files.get(last)!.length - 1;
      const { report } = await runRepair(
        module,
        files.set(last, files.get(last)!.slice(0, length)),
      );
      expect(report.losses, `byte ${at}`).toMatchObject([{ file: last }]);
    }
  });

  test("emptied files yield no records, and are reported as losses", async () => {
    const { files } = await buildStore(module, true);
    const marker = path.join(DIR, "ENGINE");
    for (const name of files.keys()) if (name !== marker) files.set(name, new Uint8Array());
    const { report } = await runRepair(module, files);
    expect(report.recordsFound).toBe(0);
    expect(report.losses.length).toBeGreaterThan(0);
  });

  test("without a manifest, every value is reported as possibly stale", async () => {
    const original = await buildStore(module, true);
    const files = new Map(original.files);
    files.delete(path.join(DIR, "MANIFEST"));
    const { report, saved } = await runRepair(module, files);
    expect(saved).toEqual(original.expected);
    expect(report.older.count).toBe(saved.size);
  });

  test("a key resurrected by a lost delete is reported, or omitted with omitsOlder", async () => {
    const disk = new MemoryDisk();
    const engine = await open(module, DIR, { fileSystem: disk.mount() });
    for (const i of [1, 2]) await engine.put(bytes(`k${i}`), bytes("old"));
    await engine.delete(bytes("k1"));
    await engine.put(bytes("k3"), bytes("new"));
    disk.kill();
    const file = path.join(DIR, "000001.log");
    const content = disk.files().get(file)!;
    // The delete is the second-to-last record: a 20-byte header followed by its key.
    const at = Buffer.from(content).lastIndexOf("k1") - 3;
    const files = flipBits(new Map(disk.files()), file, at);
    const { report, saved } = await runRepair(module, files);
    expect([...saved.keys()].sort()).toEqual(["k1", "k2", "k3"]);
    expect(decodeKeys(report.older.keys)).toEqual(["k1"]);
    // The key in the damaged record cannot be trusted, so the record might have been for k2.
    expect(report.suspects).toMatchObject({ file, count: 1, atMost: 1 });
    const { saved: certain } = await runRepair(module, files, { omitsOlder: true });
    expect([...certain.keys()]).toEqual(["k3"]);
  });
});

/**
 * Builds a closed store with overwrites, deletes and compactions, over up to three open-close
 * cycles.
 */
async function buildRandomStore(module: EngineModule, random: Random): Promise<BuiltStore> {
  const disk = new MemoryDisk();
  const below = (bound: number): number => random.nextBelow(bound);
  let expected = new Map<string, string>();
  for (let cycles = 1 + below(3); cycles > 0; cycles--) {
    const options = { fileSystem: disk.mount(), settings: getSmallFileSettings(module) };
    const engine = await open(module, DIR, options);
    for (let i = below(600); i > 0; i--) {
      const key = bytes(`k${below(KEYS)}`);
      if (below(4) === 0) await engine.delete(key);
      else await engine.put(key, bytes(`${i} ${"v".repeat(below(400))}`));
      if (below(300) === 0) await engine.compact();
    }
    expected = await readContents(engine);
    await engine.close();
    disk.kill();
  }
  return { files: new Map(disk.files()), expected };
}

type Damage = (content: Uint8Array, random: Random) => Uint8Array | undefined;

const DAMAGES: Readonly<Record<string, Damage>> = {
  none: (content) => content,
  flipped: (content, random) => {
    const at = random.nextBelow(content.length);
    return content.map((byte, i) => (i === at ? byte ^ (1 + random.nextBelow(255)) : byte));
  },
  zeroed: (content, random) => {
    const at = random.nextBelow(content.length);
    return content.slice().fill(0, at, at + 512);
  },
  cut: (content, random) => content.slice(0, random.nextBelow(content.length)),
  emptied: () => new Uint8Array(),
  removed: () => undefined,
};

test.each(OWN_ENGINES)("$name: a damaged manifest hides no other damage", async (module) => {
  const manifest = path.join(DIR, "MANIFEST");
  for (let seed = 1; seed <= SEEDS / 2; seed++) {
    const random = new Random(seed);
    const original = await buildRandomStore(module, random);
    const names = [...original.files.keys()].filter(isDataFile);
    for (const manifestDamage of Object.keys(DAMAGES)) {
      const file = names[random.nextBelow(names.length)]!;
      const damage = Object.keys(DAMAGES)[random.nextBelow(6)]!;
      const files = new Map(original.files);
      for (const [name, damageKind] of [
        [file, damage] as const,
        [manifest, manifestDamage] as const,
      ]) {
        const damaged = DAMAGES[damageKind]!(files.get(name)!, random);
        if (damaged === undefined) files.delete(name);
        else files.set(name, damaged);
      }
      const { report, saved } = await runRepair(module, files);
      const label = `${module.name}, seed ${seed}: ${file} ${damage}, MANIFEST ${manifestDamage}`;
      const { losses, older, suspects } = report;
      if (losses.length === 0 && older.count === 0 && suspects === undefined) {
        expect(saved, label).toEqual(original.expected);
      }
      const wrong = findUnreportedKeys(report, saved, original);
      const outdated = wrong.filter((key) => saved.has(key));
      expect(outdated.length, label).toBeLessThanOrEqual(suspects?.atMost ?? 0);
      // A table records its own key range, so its losses are identified even without the manifest.
      const isSelfDescribing = file.endsWith(".sst") && damage !== "removed";
      const relevantLosses = losses.filter((loss) => !isSelfDescribing || loss.file !== manifest);
      const isNameless = relevantLosses.some(({ hasNameless }) => hasNameless);
      expect(isNameless ? outdated : wrong, label).toEqual(outdated);
    }
  }
});

const LSM = OWN_ENGINES.find(({ name }) => name === "lsm")!;

test("a table with a damaged index, filter, tail or footer is recovered by checksums", async () => {
  const original = await buildStore(LSM, true);
  const tables = [...original.files.keys()].filter((file) => file.endsWith(".sst"));
  for (const file of tables) {
    const { length } = original.files.get(file)!;
    // A table ends with its index, filter, tail (the metadata block) and footer.
    for (const fromEnd of [1, 15, 30, 90, 200, 300]) {
      const { report, saved } = await runRepair(
        LSM,
        flipBits(original.files, file, length - fromEnd),
      );
      expect(saved, `${file}, byte ${length - fromEnd}`).toEqual(original.expected);
      expect(report.notes.map((note) => note.file)).toEqual([file]);
    }
    const cut = new Map(original.files).set(file, original.files.get(file)!.slice(0, length - 100));
    expect((await runRepair(LSM, cut)).report.recordsFound).toBeGreaterThan(0);
  }
});

test("a table's filter narrows down which values a damaged block may have left stale", async () => {
  const disk = new MemoryDisk();
  const settings = { ...getSmallFileSettings(LSM), level0Trigger: 12, largeValueBytes: 1000 };
  const engine = await open(LSM, DIR, { fileSystem: disk.mount(), settings });
  for (let i = 0; i < 600; i++) await engine.put(bytes(`k${i}`), bytes(valueAt(i, 0)));
  await engine.compact();
  const before = new Set(disk.files().keys());
  // The first of these writes are flushed to a level 0 table.
  for (let i = 0; i < 600; i += 2) await engine.put(bytes(`k${i}`), bytes(valueAt(i, 1)));
  const expected = await readContents(engine);
  await engine.close();
  const tables = [...disk.files().keys()].filter((file) => file.endsWith(".sst"));
  const file = tables.find((table) => !before.has(table))!;
  const files = new Map(disk.files());
  const { report, saved } = await runRepair(LSM, flipBits(files, file, 3000));
  const older = [...saved].filter(([key, value]) => expected.get(key) !== value);
  expect(older.length).toBeGreaterThan(0);
  expect(findUnreportedKeys(report, saved, { files, expected })).toEqual([]);
  expect(report.older.count).toBe(older.length);
  // Without the tail, sequence numbers are unknown, so the levels determine which version is newer.
  const { length } = files.get(file)!;
  expect((await runRepair(LSM, flipBits(files, file, length - 30))).saved).toEqual(expected);
});

test("large values are recovered without the table block that points to them", async () => {
  const disk = new MemoryDisk();
  const settings = {
    ...getSmallFileSettings(LSM),
    tableBytes: 1024 * 1024,
    levelBaseBytes: 1024 * 1024,
  };
  const engine = await open(LSM, DIR, { fileSystem: disk.mount(), settings });
  for (let i = 0; i < 60; i++) await engine.put(bytes(`k${i + 100}`), bytes(valueAt(1, i)));
  await engine.compact();
  for (let i = 0; i < 60; i += 4) await engine.delete(bytes(`k${i + 100}`));
  await engine.compact();
  const expected = await readContents(engine);
  await engine.close();
  const [table] = [...disk.files().keys()].filter((file) => file.endsWith(".sst"));
  const files = flipBits(new Map(disk.files()), table!, 20);
  const { report, saved } = await runRepair(LSM, files);
  const older = decodeKeys(report.older.keys);
  expect(older.length).toBeGreaterThan(5);
  for (const [key, value] of expected) expect(saved.get(key), key).toBe(value);
  // The value file also holds values of deleted keys, but the table's filter excludes those keys.
  expect(saved.size).toBe(expected.size);
  const { saved: certain } = await runRepair(LSM, files, { omitsOlder: true });
  expect([...certain.keys()]).toEqual([...expected.keys()].filter((key) => !older.includes(key)));
});

/** Simulates a read-only mount on which one page of one file is unreadable. */
class BadPageFileSystem extends FaultyFileSystem {
  readonly file: string;
  readonly offset: number;

  constructor(base: FileSystem, file: string, offset: number) {
    super({}, base);
    this.file = file;
    this.offset = offset;
  }

  override openSync(filePath: string, mode: "read" | "write" | "create"): File {
    const file = super.openSync(filePath, mode);
    const readSync: File["readSync"] = (buffer, offset, length, position) => {
      const isBad = position <= this.offset && position + length > this.offset;
      if (isBad && filePath === this.file) {
        throw Object.assign(new Error("EIO: injected fault"), { code: "EIO" });
      }
      return file.readSync(buffer, offset, length, position);
    };
    return { ...file, readSync };
  }

  override lockSync(dir: string): FolderLock {
    if (dir !== DIR) return super.lockSync(dir);
    throw Object.assign(new Error("EROFS: injected fault"), { code: "EROFS" });
  }
}

test("on a read-only disk, an unreadable page loses only the records in it", async () => {
  const original = await buildStore(LSM, true);
  const log = [...original.files.keys()].filter((file) => file.endsWith(".log")).at(-1)!;
  const fileSystem = new BadPageFileSystem(new MemoryDisk(original.files).mount(), log, 8192);
  const report = await repairStore({ dir: DIR, out: OUT, fileSystem });
  expect(report.losses).toMatchObject([{ file: log }]);
  expect(report.losses[0]!.bytes).toBeLessThan(3 * 4096);
  expect(report.recordsSaved).toBeGreaterThan(100);
});
