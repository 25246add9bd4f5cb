import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { getSourceHash, hashSource } from "../../../bench/system/source-hash.ts";

test("the hash changes with the source, but not with line endings or other files", () => {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-source-"));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  fs.mkdirSync(path.join(root, "engines/lsm"), { recursive: true });
  const hashWith = (name: string, text: string) => {
    fs.writeFileSync(path.join(root, name), text);
    return hashSource(root);
  };
  const original = hashWith("engines/lsm/a.ts", "one\n");
  expect(hashWith("engines/lsm/a.ts", "one\r\n")).toBe(original);
  expect(hashWith("engines/lsm/FORMAT.md", "text")).toBe(original);
  expect(hashWith("engines/lsm/a.ts", "two\n")).not.toBe(original);
});

function createTree(files: Readonly<Record<string, string>>): string {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-source-"));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
    fs.writeFileSync(path.join(root, name), text);
  }
  return root;
}

const CLONE = path.join(import.meta.dirname, "../../..");

/** Returns the hash that a copy of the module finds if it lies in `dir`. */
function getHashFrom(dir: string): string {
  for (const name of ["source-hash.ts", "package-info.ts", "files.ts"]) {
    fs.cpSync(path.join(CLONE, "bench/system", name), path.join(dir, name));
  }
  const args = ["--print", 'require("./source-hash.ts").getSourceHash()'];
  return execFileSync(process.execPath, args, { cwd: dir, encoding: "utf8" }).trim();
}

test("the hash of this clone is that of its sources", () => {
  expect(getSourceHash()).toBe(hashSource(CLONE));
});

// The copies lie outside the hashed folders, so that the expected hash is a constant.
test.each(["a", "a/b", "a/b/c"])(
  "the module hashes the sources from %s, and reads the recorded hash from within dist/",
  (folder) => {
    const root = createTree({
      "package.json": '{ "name": "ringbench", "type": "module" }',
      "engines/a.ts": "one\n",
      "dist/source-hash": "recorded\n",
    });
    expect(getHashFrom(path.join(root, folder))).toBe("c1bafcbc7c9b");
    expect(getHashFrom(path.join(root, "dist", folder))).toBe("recorded");
  },
);

test("a folder without sources has no hash", () => {
  const root = createTree({ "engines/README.md": "text" });
  expect(() => hashSource(root)).toThrow(`found no source files of ringbench in ${root}`);
});
