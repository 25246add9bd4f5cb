// Goal: a user's file is replaced atomically, whichever step fails.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { EngineError } from "../../../engines/errors.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { saveDerivedFile, saveFile } from "../../../engines/storage/save-file.ts";

let dir = "";
let file = "";

beforeEach(() => {
  dir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-save-")));
  file = path.join(dir, "result.json");
});
afterEach(() => {
  vi.restoreAllMocks();
  fs.rmSync(dir, { recursive: true });
});

const getMode = (name: string) => fs.statSync(name).mode & 0o777;

function createFailingCall(code: string): () => never {
  return () => {
    throw Object.assign(new Error(`${code}: injected`), { code });
  };
}

describe("a failure", () => {
  const steps = {
    open: ["openSync", "EMFILE", "ENGINE_IO"],
    write: ["writeSync", "ENOSPC", "ENGINE_NO_SPACE"],
    sync: ["fdatasyncSync", "EIO", "ENGINE_IO"],
    rename: ["renameSync", "EDQUOT", "ENGINE_NO_SPACE"],
  } as const;
  for (const [step, [call, cause, code]] of Object.entries(steps)) {
    test(`of ${step} keeps the old content, leaves no temp file, and gives advice`, () => {
      fs.writeFileSync(file, "old");
      const real = fs[call] as (...given: unknown[]) => unknown;
      vi.spyOn(fs, call).mockImplementation((...given: unknown[]) => {
        const isTargetFile = call === "openSync" && given[0] === file;
        return (isTargetFile ? real(...given) : createFailingCall(cause)()) as never;
      });
      let thrown: unknown;
      try {
        saveFile(file, "new content");
      } catch (error) {
        thrown = error;
      }
      vi.restoreAllMocks();
      expect(thrown).toBeInstanceOf(EngineError);
      expect(thrown).toMatchObject({ code, file });
      expect((thrown as Error).message).toMatch(`cannot write ${file}: ${cause}: injected; `);
      expect(fs.readFileSync(file, "utf8")).toBe("old");
      expect(fs.readdirSync(dir)).toEqual(["result.json"]);
    });
  }

  test("to sync the folder is ignored, since some file systems do not support it", () => {
    vi.spyOn(nodeFileSystem, "syncDirSync").mockImplementation(createFailingCall("EINVAL"));
    saveFile(file, "new");
    expect(fs.readFileSync(file, "utf8")).toBe("new");
  });
});

test("unchanged content is not rewritten, so saving succeeds even if writing would fail", () => {
  fs.writeFileSync(file, "größer");
  const { ino, mtimeMs } = fs.statSync(file);
  vi.spyOn(fs, "renameSync").mockImplementation(createFailingCall("EIO"));
  saveFile(file, "größer");
  expect(fs.statSync(file)).toMatchObject({ ino, mtimeMs });
  expect(() => saveFile(file, "grösser")).toThrow("EIO");
});

test.each([
  ["a folder in which no file can be created", "openSync", "EACCES"],
  ["a bind mount of the file", "renameSync", "EBUSY"],
] as const)("the file is written in place for %s", (_, call, code) => {
  fs.writeFileSync(file, "old and longer");
  const real = fs[call] as (...given: unknown[]) => unknown;
  vi.spyOn(fs, call).mockImplementation((...given: unknown[]) => {
    return (given[0] === file ? real(...given) : createFailingCall(code)()) as never;
  });
  saveFile(file, "new");
  vi.restoreAllMocks();
  expect(fs.readFileSync(file, "utf8")).toBe("new");
  expect(fs.readdirSync(dir)).toEqual(["result.json"]);
});

test("permissions are preserved, or set to the requested mode", () => {
  fs.writeFileSync(file, "old");
  fs.chmodSync(file, 0o664);
  saveFile(file, "new");
  expect(getMode(file)).toBe(0o664);
  const plain = path.join(dir, "plain");
  fs.writeFileSync(plain, "");
  saveFile(path.join(dir, "new"), "new");
  expect(getMode(path.join(dir, "new")), "the default mode of a new file").toBe(getMode(plain));
  saveFile(path.join(dir, "key.pem"), "secret", 0o600);
  expect(getMode(path.join(dir, "key.pem"))).toBe(0o600);
});

test("a symlink is kept, and its target is created or replaced", () => {
  fs.mkdirSync(path.join(dir, "kept"));
  fs.symlinkSync("kept/first", file);
  for (const text of ["one", "two"]) {
    saveFile(file, text);
    expect(fs.readlinkSync(file)).toBe("kept/first");
    expect(fs.readFileSync(path.join(dir, "kept/first"), "utf8")).toBe(text);
  }
  expect(fs.readdirSync(path.join(dir, "kept"))).toEqual(["first"]);
});

test("saveDerivedFile replaces a file atomically, without syncing", () => {
  const syncs = [vi.spyOn(fs, "fsyncSync"), vi.spyOn(fs, "fdatasyncSync")];
  for (const text of ["one", "two"]) saveDerivedFile(file, text);
  expect(syncs.map(({ mock }) => mock.calls.length)).toEqual([0, 0]);
  vi.spyOn(fs, "writeSync").mockImplementation(createFailingCall("ENOSPC"));
  expect(() => saveDerivedFile(file, "three")).toThrow(file);
  vi.restoreAllMocks();
  expect(fs.readFileSync(file, "utf8")).toBe("two");
  expect(fs.readdirSync(dir)).toEqual(["result.json"]);
  saveFile(file, "four");
  expect(fs.readFileSync(file, "utf8")).toBe("four");
});

test("saveDerivedFile removes a partly written new file", () => {
  const real = fs.writeFileSync;
  vi.spyOn(fs, "writeFileSync").mockImplementation((to) => {
    real(to, "ha");
    return createFailingCall("ENOSPC")();
  });
  expect(() => saveDerivedFile(file, "half")).toThrow(file);
  expect(fs.readdirSync(dir)).toEqual([]);
});

test("a file with a name of almost the maximum length can be saved", () => {
  const long = path.join(dir, "é".repeat(127));
  for (const text of ["one", "two"]) saveFile(long, text);
  expect(fs.readFileSync(long, "utf8")).toBe("two");
  expect(fs.readdirSync(dir)).toHaveLength(1);
});

test("saving to /dev/stdout works with a pipe and with redirected output", () => {
  const module = JSON.stringify(path.resolve("engines/storage/save-file.ts"));
  const program = `import { saveFile } from ${module}; saveFile("/dev/stdout", "results");`;
  const run = (script: string) => {
    const args = ["-c", script, "sh", process.execPath, "--input-type=module", "--eval", program];
    return execFileSync("sh", args, { cwd: dir, encoding: "utf8" });
  };
  expect(run('"$@" | cat')).toBe("results");
  run('{ "$@"; printf " and more"; } >> result.json');
  expect(fs.readFileSync(file, "utf8"), "the shell's file was not replaced").toBe(
    "results and more",
  );
});
