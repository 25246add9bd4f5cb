import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, expect, test } from "vitest";
import { listCodeHashes } from "../../../bench/plan/user-code.ts";
import { hashCode, readModule } from "../../../bench/plan/user-modules.ts";
import { computeSha256 } from "../../../bench/system/package-info.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-modules-"));
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));

/** Writes the files to a new directory, and returns the path of the first file. */
function writeFiles(files: Readonly<Record<string, string>>): string {
  const dir = fs.mkdtempSync(path.join(root, "files-"));
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(dir, name)), { recursive: true });
    fs.writeFileSync(path.join(dir, name), text);
  }
  return path.join(dir, Object.keys(files)[0]!);
}

function listImports(entry: string): string[] {
  const { imports = [] } = readModule(entry)[0]!;
  return imports.map((file) => path.relative(path.dirname(entry), file));
}

test.each([
  ['import { a } from "./a.ts";', "a.ts"],
  ["import /* why */ './a.ts'", "a.ts"],
  ['export * from "./a.ts";', "a.ts"],
  ['export { a as b } from "./a.ts?v=2";', "a.ts"],
  ['const half = size! / 2; await import("./a.ts");', "a.ts"],
  ['import knobs from "./b.json" with { type: "json" };', "b.json"],
  ['const knobs = require("./b");', "b.json"],
  ['const c = require ("./c");', "c/index.js"],
  ['// import "./a.ts";\n/* require("./b") */ const text = `import "./a.ts"`;', undefined],
  ['import type { A } from "./a.ts";', undefined],
  ['import "a.ts"; await import("./missing.ts"); await import(name);', undefined],
  ['import "./a.ts"; this does not parse (', undefined],
])("%j imports %s", (text, imported) => {
  const entry = writeFiles({ "mine.ts": text, "a.ts": "", "b.json": "{}", "c/index.js": "" });
  expect(listImports(entry)).toEqual(imported === undefined ? [] : [imported]);
});

test("follows imports through parent directories and cycles without executing them", () => {
  const entry = writeFiles({
    "src/mine.mjs": 'import "../lib/a.mjs"; throw new Error("executed");',
    "lib/a.mjs": 'import "./b.mjs"; import "../src/mine.mjs";',
    "lib/b.mjs": 'import "./a.mjs";',
  });
  expect(listImports(entry)).toEqual(["../lib/a.mjs", "../lib/b.mjs"]);
  expect(readModule(pathToFileURL(entry).href)).toHaveLength(3);
  const relative = readModule(path.relative("", entry));
  expect(relative.filter((file) => path.isAbsolute(file.path))).toEqual([]);
});

test("the imports of a symbolic link are resolved relative to its target", () => {
  const target = writeFiles({
    "mine.mjs": 'import "./a.mjs"; import "./self/mine.mjs";',
    "a.mjs": "1",
  });
  fs.symlinkSync(".", path.join(target, "../self"));
  const link = path.join(root, "link.mjs");
  fs.symlinkSync(target, link);
  expect(readModule(link)[1]).toMatchObject({ path: path.join(root, "a.mjs"), code: "1" });
});

test("a module without imports has the same hash as in earlier journals", () => {
  const engine = writeFiles({ "mine.mjs": "export {};" });
  expect(hashCode([{ engine }])).toEqual([{ path: engine, sha256: computeSha256("export {};") }]);
});

test("a store adapter and its imports are hashed as code of its runs", () => {
  const adapter = writeFiles({ "adapter.mjs": 'import "./a.mjs";', "a.mjs": "1" });
  const run = {
    engine: "lsm",
    engineSettings: {},
    store: { address: `${adapter}#mine://place`, replicas: 1 },
  };
  const before = listCodeHashes(run, hashCode([run]));
  fs.writeFileSync(path.join(adapter, "../a.mjs"), "2");
  expect(listCodeHashes(run, hashCode([run]))).not.toEqual(before);
});
