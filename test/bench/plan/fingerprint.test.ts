import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { loadCostProfile } from "../../../bench/costs/profile.ts";
import { identifyFittedCode } from "../../../bench/plan/fitted-code.ts";
import { fingerprintModule } from "../../../bench/plan/user-modules.ts";
import { writeEngineVariant } from "../../support/changed-engine.ts";
import { createFakeExecutor } from "../../support/fake-executor.ts";
import { cliWith, fakeCli } from "../cli/run-cli.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-fingerprint-"));
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));
afterEach(() => vi.restoreAllMocks());

type Files = Readonly<Record<string, string | object>>;

/** Writes a project in which `node_modules/linked` is a link to `lib`. */
function writeProject(files: Files): string {
  const dir = fs.mkdtempSync(path.join(root, "project-"));
  for (const [name, content] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(dir, name)), { recursive: true });
    const text = typeof content === "string" ? content : JSON.stringify(content);
    fs.writeFileSync(path.join(dir, name), text);
  }
  fs.mkdirSync(path.join(dir, "node_modules"), { recursive: true });
  fs.symlinkSync("../lib", path.join(dir, "node_modules/linked"));
  return dir;
}

const DB = "node_modules/db";
const IMPORTS_DB = { "mine.js": 'import "db";', [`${DB}/index.js`]: "" };
const IMPORTS_LINKED = { "mine.js": 'import "linked";', "lib/package.json": {} };

/** Returns whether a change of the file changes the fingerprint, which its folder must not. */
function isCovered(changed: string, files: Files): boolean {
  const [same, moved, edited] = ["1", "1", "2"].map((text) => {
    return fingerprintModule(path.join(writeProject({ ...files, [changed]: text }), "mine.js"));
  });
  expect(moved).toBe(same);
  return edited !== same;
}

test.each<[string, string, Files]>([
  ["an imported package", `${DB}/index.js`, IMPORTS_DB],
  ["a package's add-on", `${DB}/build/Release/db.node`, IMPORTS_DB],
  ["a package's data", `${DB}/schema.sql`, IMPORTS_DB],
  ["a required package", "node_modules/@a/b/c.js", { "mine.js": 'require("@a/b/c");' }],
  ["a package that is imported late", `${DB}/index.js`, { "mine.js": '() => import("db");' }],
  ["a package with a computed name", `${DB}/index.js`, { "mine.js": 'let a = "db"; import(a);' }],
  ["a package behind createRequire", `${DB}/index.js`, { "mine.js": 'createRequire(a)("db");' }],
  ["a file with a computed name", "kinds/a.js", { "mine.js": 'import("./kinds/" + kind);' }],
  ["a module in a joined path", "build/db.wasm", { "mine.js": 'join(dir, "build", "db.wasm");' }],
  [
    "a computed path that leads upwards",
    "core/a.js",
    { ...IMPORTS_LINKED, "lib/index.js": 'require(join(__dirname, "..", "core", "a"));' },
  ],
  ["a worker", "worker.js", { "mine.js": 'new Worker(new URL("worker.js", import.meta.url));' }],
  [
    "a package that a path leads into",
    `${DB}/db.node`,
    { "mine.js": `import "./${DB}/a.js";`, [`${DB}/a.js`]: "" },
  ],
  [
    "an alias",
    "src/a.js",
    { "mine.js": 'import "#src/a";', "package.json": { imports: { "#src/*": "./src/*.js" } } },
  ],
  [
    "the project's own name",
    "a.js",
    { "mine.js": 'import "me";', "package.json": { name: "me", exports: "./a.js" } },
  ],
  [
    "an optional dependency",
    "node_modules/db-x64/db.node",
    { ...IMPORTS_DB, [`${DB}/package.json`]: { optionalDependencies: { "db-x64": "1" } } },
  ],
  [
    "an undeclared dependency in a cycle",
    `${DB}/node_modules/inner/index.js`,
    { ...IMPORTS_DB, [`${DB}/index.js`]: 'require("inner"); require("db");' },
  ],
  [
    "a file of a linked package",
    "lib/b.js",
    {
      ...IMPORTS_LINKED,
      "lib/package.json": { exports: { import: "./a.js" } },
      "lib/a.js": 'import "./b.js";',
    },
  ],
  ["the add-on of a linked package", "lib/build/Release/a.node", IMPORTS_LINKED],
])("the fingerprint covers %s", (_, changed, files) => {
  expect(isCovered(changed, files)).toBe(true);
});

test.each<[string, string, Files]>([
  ["a package that is not imported", "node_modules/other/index.js", IMPORTS_DB],
  ["the leftovers of a native build", `${DB}/build/config.gypi`, IMPORTS_DB],
  ["another engine of the project", "other.js", { ...IMPORTS_DB, "package.json": {} }],
  ["results in a linked package", "lib/out/result.json", IMPORTS_LINKED],
  ["the code of a rerun", "out/code/a.js", { "mine.js": "import(a);", "out/runs.jsonl": "" }],
])("the fingerprint ignores %s", (_, changed, files) => {
  expect(isCovered(changed, files)).toBe(false);
});

test("an engine that is named as a package has a fingerprint", () => {
  const [before, after] = ["1", "2"].map((text) => {
    vi.spyOn(process, "cwd").mockReturnValue(writeProject({ [`${DB}/index.js`]: text }));
    return fingerprintModule("db");
  });
  expect(after).not.toBe(before);
});

function setUpEngine() {
  const dir = writeProject({ [`${DB}/index.js`]: "" });
  const engine = writeEngineVariant(dir, "mine", "{}");
  fs.appendFileSync(engine, '\nexport const load = () => import("db");');
  const study = path.join(dir, "study.yaml");
  const workload = "{name: workloadc, records: 10, operations: 10}";
  fs.writeFileSync(study, `repeat: 2\nengine: [memory, ${engine}]\nworkload: ${workload}`);
  const changePackage = () => fs.writeFileSync(path.join(dir, DB, "index.js"), "2");
  return { dir, engine, study, out: path.join(dir, "out"), changePackage };
}

test("after a package has changed, only the runs of its engine are measured again", async () => {
  const { study, out, changePackage } = setUpEngine();
  const countRuns = async () => {
    const onRun = vi.fn();
    await cliWith(createFakeExecutor({ onRun }), "run", study, "--out", out);
    return onRun.mock.calls.length;
  };
  expect([await countRuns(), await countRuns()]).toEqual([4, 0]);
  changePackage();
  expect(await countRuns()).toBe(2);
});

test("a merge refuses shards that were measured with another package", async () => {
  const { dir, study, out, changePackage } = setUpEngine();
  await fakeCli("run", study, "--shard", "1/1", "--out", out);
  changePackage();
  const { exit, err } = await fakeCli("run", study, "--merge", out, "--out", path.join(dir, "all"));
  expect([exit, err]).toEqual([64, expect.stringContaining("or of its imports")]);
});

test("a cost file is refused after a package of its engine has changed", async () => {
  const { dir, engine, changePackage } = setUpEngine();
  const costs = path.join(dir, "costs.json");
  const profile = { ...loadCostProfile("auto", "memory"), engine, ...identifyFittedCode(engine) };
  fs.writeFileSync(costs, JSON.stringify(profile));
  const plan = () => fakeCli("quorum", "--engine", engine, "--costs", costs, "--dry-run");
  expect((await plan()).exit).toBe(0);
  changePackage();
  const { exit, err } = await plan();
  expect([exit, err]).toEqual([64, expect.stringContaining("was fitted to another version")]);
});
