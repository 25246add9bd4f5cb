// Goal: a user's mistake is rejected with an error that names the problem and its location, and the
// folder is left unchanged. Method: for each engine, make each mistake once on a small in-memory
// store. The marker file, ENGINE, names a folder's engine and format. `checkDamagedStore` returns
// the outcome "right" if all data reads back correctly.

import path from "node:path";
import { describe, expect, it } from "vitest";
import type { EngineModule } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { LOG_HEADER_BYTES } from "../../../engines/storage/log/log-file.ts";
import { checksumWords, createRecordBuffer } from "../../../engines/storage/record.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { type Files, MemoryFileSystem } from "../support/memory-filesystem.ts";
import {
  getSampleStride,
  getSmallFileSettings,
  type OpenOptions,
  OWN_ENGINES,
  open,
} from "../support/stores.ts";
import {
  buildTinyStore,
  checkDamagedStore,
  expectSameFiles,
  STORE_DIR,
  type TinyStore,
} from "../support/tiny-store.ts";

const COUNT = 20;
const MARKER_PATH = path.join(STORE_DIR, "ENGINE");

/** Opens the files and returns the error, which must be an EngineError. No file may change. */
async function expectOpenToFail(
  module: EngineModule,
  files: Files,
  what: string,
  options: OpenOptions = {},
): Promise<EngineError> {
  const fileSystem = new MemoryFileSystem(files);
  let error: unknown;
  try {
    await open(module, STORE_DIR, {
      fileSystem,
      settings: getSmallFileSettings(module),
      ...options,
    });
  } catch (thrown) {
    error = thrown;
  }
  expect(error, `${what}: ${error}`).toBeInstanceOf(EngineError);
  expectSameFiles(fileSystem.files(), files, what);
  if (fileSystem.existsSync(STORE_DIR)) {
    fileSystem.lockSync(STORE_DIR).release(); // Throws if the failed open kept the lock.
  }
  return error as EngineError;
}

function decodeText(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}

/** Returns a copy of the log whose header has another format number and a valid checksum. */
function withLogFormat(log: Uint8Array, format: number): Uint8Array {
  const { words, bytes } = createRecordBuffer(LOG_HEADER_BYTES);
  bytes.set(log.subarray(0, LOG_HEADER_BYTES));
  words[1] = format;
  const checked = LOG_HEADER_BYTES / 4 - 1;
  words[checked] = checksumWords(words, 0, checked, words[2]!);
  const changed = log.slice();
  changed.set(bytes.subarray(0, LOG_HEADER_BYTES));
  return changed;
}

describe.each(OWN_ENGINES)("$name rejects, without changing the folder,", (module) => {
  const build = (clean: boolean): Promise<TinyStore> => buildTinyStore(module, "os", clean, COUNT);

  it.each(["4", "10", "4294967296"])("a folder with format %s", async (format) => {
    const { files } = await build(true);
    const marker = `ringbench-engine ${module.name} ${format}\n`;
    const newer = new Map(files).set(MARKER_PATH, new TextEncoder().encode(marker));
    const error = await expectOpenToFail(module, newer, `format ${format}`);
    expect(error).toMatchObject({ code: "ENGINE_WRONG_FOLDER", file: MARKER_PATH, offset: 0 });
    expect(error.message).toContain(STORE_DIR);
    expect(error.message).toContain(`format ${format}`);
  });

  it("a marker file with any bit flipped, as corruption", async () => {
    const { files } = await build(true);
    const marker = files.get(MARKER_PATH)!;
    for (let bit = 0; bit < 8 * marker.length; bit += getSampleStride(7)) {
      const changed = marker.slice();
      changed[bit >> 3]! ^= 1 << (bit % 8);
      const error = await expectOpenToFail(
        module,
        new Map(files).set(MARKER_PATH, changed),
        `bit ${bit}`,
      );
      expect(error, `bit ${bit}`).toMatchObject({ code: "ENGINE_CORRUPTION", file: MARKER_PATH });
    }
  });

  it("a log with a newer format", async () => {
    for (const clean of [true, false]) {
      const store = await build(clean);
      const logs = [...store.files.keys()].filter((name) => /\.(log|snap)$/.test(name));
      expect(logs.length + (clean ? 1 : 0)).toBeGreaterThan(0);
      for (const log of logs) {
        const changed = withLogFormat(store.files.get(log)!, 2);
        const files = new Map(store.files).set(log, changed);
        const error = await expectOpenToFail(module, files, `${log} of format 2`);
        expect(["ENGINE_CORRUPTION", "ENGINE_WRONG_FOLDER"]).toContain(error.code);
        expect(error).toMatchObject({ file: log, offset: 4 });
        expect(error.message).toContain("format 2");
      }
    }
  });

  it("a manifest with a newer format", async () => {
    const { files } = await build(true);
    const manifest = path.join(STORE_DIR, "MANIFEST");
    const changed = decodeText(files.get(manifest)!).replace(
      "ringbench-manifest 1",
      "ringbench-manifest 2",
    );
    const error = await expectOpenToFail(
      module,
      new Map(files).set(manifest, new TextEncoder().encode(changed)),
      "a manifest of format 2",
    );
    expect(["ENGINE_CORRUPTION", "ENGINE_WRONG_FOLDER"]).toContain(error.code);
    expect(error.file).toBe(manifest);
  });

  it.each([true, false])(
    "a store with any file but a hint file missing (closed cleanly: %s)",
    async (clean) => {
      const store = await build(clean);
      for (const missing of store.files.keys()) {
        const files = new Map(store.files);
        files.delete(missing);
        const what = `without ${path.basename(missing)}`;
        if (missing.endsWith(".hint")) {
          expect((await checkDamagedStore(store, files, what)).outcome, what).toBe("right");
          continue;
        }
        const error = await expectOpenToFail(module, files, what);
        const isMarker = missing === MARKER_PATH;
        expect(error.code, what).toBe(isMarker ? "ENGINE_WRONG_FOLDER" : "ENGINE_CORRUPTION");
        if (isMarker)
          expect(files.has(error.file!), `${what}: the error must name an existing file`).toBe(
            true,
          );
        else expect(error, what).toMatchObject({ file: missing, offset: 0 });
      }
    },
  );

  it.each([true, false])(
    "a store with any file but a hint file emptied (closed cleanly: %s)",
    async (clean) => {
      const store = await build(clean);
      for (const emptied of store.files.keys()) {
        const files = new Map(store.files).set(emptied, new Uint8Array(0));
        const what = `${path.basename(emptied)} emptied`;
        const { outcome, error } = await checkDamagedStore(store, files, what);
        if (emptied.endsWith(".hint") && outcome === "right") continue;
        expect(outcome, what).toBe("refused at open");
        expect(error!.file, what).toBe(emptied);
      }
    },
  );

  it("settings that are out of range, of the wrong type, or unknown", async () => {
    const { files } = await build(true);
    for (const name of Object.keys(getSmallFileSettings(module))) {
      for (const value of [-1, 0.5, Number.NaN, Number.POSITIVE_INFINITY, 2 ** 53, "many", true]) {
        const settings = { ...getSmallFileSettings(module), [name]: value };
        const what = `${name} ${value}`;
        const error = await expectOpenToFail(module, files, what, { settings });
        expect(error.code, what).toBe("ENGINE_OPTION");
        expect(error.message, what).toContain(name);
        expect(error.message, what).toContain(String(value));
      }
    }
    const unknown = await expectOpenToFail(module, files, "unknown", {
      settings: { segmentSize: 1 },
    });
    expect(unknown.code).toBe("ENGINE_OPTION");
    for (const name of Object.keys(getSmallFileSettings(module)))
      expect(unknown.message).toContain(name);
    const withoutStore = await expectOpenToFail(module, new Map(), "unknown", {
      settings: { segmentSize: 1 },
    });
    expect(withoutStore.code, "invalid options must not create a folder").toBe("ENGINE_OPTION");
  });

  it("a folder written by another of ringbench's engines", async () => {
    const { files } = await build(true);
    for (const other of OWN_ENGINES.filter((candidate) => candidate !== module)) {
      const settings = getSmallFileSettings(other);
      const error = await expectOpenToFail(other, files, `opened as ${other.name}`, { settings });
      expect(error).toMatchObject({ code: "ENGINE_WRONG_FOLDER", file: MARKER_PATH });
      expect(error.message).toContain(module.name);
      expect(error.message).toContain(other.name);
    }
  });
});

describe.each(OWN_ENGINES)("$name, when the disk fails during open,", (module) => {
  it.each(["ENOSPC", "EIO"])(
    "throws an EngineError and loses nothing, for %s at each operation",
    async (code) => {
      for (const clean of [true, false]) {
        const store = await buildTinyStore(module, "os", clean, COUNT);
        for (let failAt = 1; ; failAt++) {
          const what = `${module.name}, ${code} at operation ${failAt}, closed ${clean}`;
          const memory = new MemoryFileSystem(store.files);
          const fileSystem = new FaultyFileSystem({ failAt, code, partial: 0.5 }, memory);
          const options = { fileSystem, settings: getSmallFileSettings(module) };
          const opening = open(module, STORE_DIR, options).then(
            (engine) => engine.close(),
            (error: unknown) => error,
          );
          const error = await opening.catch((thrown: unknown) => thrown);
          if (error !== undefined) {
            expect(error, `${what}: ${error}`).toBeInstanceOf(EngineError);
            const codes = ["ENGINE_NO_SPACE", "ENGINE_IO", "ENGINE_READ_ONLY"];
            expect(codes, `${what}: ${error}`).toContain((error as EngineError).code);
            expect((error as EngineError).file, `${what}: ${error}`).toBeDefined();
          }
          expect(fileSystem.openFiles, `${what}: files left open`).toBe(0);
          memory.lockSync(STORE_DIR).release();
          expect((await checkDamagedStore(store, memory.files(), what)).outcome, what).toBe(
            "right",
          );
          if (fileSystem.operations < failAt) break;
        }
      }
    },
  );
});
