// Tests the files that `ringbench new` generates, and the inputs that it rejects. `new engine`
// creates a starter project for a storage engine, and `new gate` adds a performance regression
// check to a repository. test/starters.test.ts installs and runs the generated projects.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { parse } from "yaml";
import { createEngineStarter } from "../../../../bench/cli/commands/new/engine.ts";
import {
  createGateStarter,
  type GateStarterFlags,
} from "../../../../bench/cli/commands/new/gate.ts";
import { renderStarterTemplate, type Starter } from "../../../../bench/cli/commands/new/starter.ts";
import { newDir } from "../new-dir.ts";
import { cli } from "../run-cli.ts";

const MAIN = path.join(import.meta.dirname, "../../../../bench/cli/main.ts");
const EMPTY_TARBALL = { version: "1.2.3", bytes: Buffer.alloc(0) };

let tempDir: string;
let tarball: string;

/** Creates the tarball of a package without code, which npm reads quickly. */
function createTarball(name: string): string {
  writeFiles(tempDir, { "package/package.json": JSON.stringify({ name, version: "7.8.9" }) });
  execFileSync("tar", ["-czf", `${name}.tgz`, "package"], { cwd: tempDir });
  return path.join(tempDir, `${name}.tgz`);
}

beforeAll(() => {
  tempDir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-new-test-"));
  tarball = createTarball("ringbench");
});
afterAll(() => fs.rmSync(tempDir, { recursive: true, force: true }));

function writeFiles(dir: string, files: Readonly<Record<string, string>>): string {
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(dir, name)), { recursive: true });
    fs.writeFileSync(path.join(dir, name), text);
  }
  return dir;
}

const createRepository = (files: Record<string, string> = {}) =>
  writeFiles(newDir(), { ".git/HEAD": "", ...files });
const read = (...parts: string[]) => fs.readFileSync(path.join(...parts), "utf8");
const readStarterFile = ({ files }: Starter, name: string) =>
  String(files.find((file) => file.path === name)!.content);

function listFiles(dir: string): string[] {
  const entries = fs.readdirSync(dir, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => !entry.isDirectory());
  return files.map((entry) => path.relative(dir, path.join(entry.parentPath, entry.name))).sort();
}

describe("new engine", () => {
  test("explains each file, in its output and in the README, and pins all versions", async () => {
    const dir = path.join(newDir(), "My Store");
    const { exit, out, err } = await cli("new", "engine", dir, "--from", tarball);
    expect([exit, err]).toEqual([0, ""]);
    const files = listFiles(dir);
    expect(files).toEqual([
      ...[".github/workflows/ci.yml", ".gitignore", "README.md", "package.json"],
      ...["src/engine.ts", "tsconfig.json", "vendor/ringbench-7.8.9.tgz"],
    ]);
    for (const file of files) {
      for (const text of [out, read(dir, "README.md")]) {
        expect(text).toMatch(new RegExp(`^ +${file} {2,}\\w`, "m"));
      }
      expect(read(dir, file)).not.toMatch(/\{\{|tiny|Tiny|biome/);
    }
    expect(out).toContain(`cd '${dir}'\n`);
    const { ringbench, ...others } = JSON.parse(read(dir, "package.json")).devDependencies;
    expect(ringbench).toBe("file:vendor/ringbench-7.8.9.tgz");
    expect(Object.keys(others)).toEqual(["@types/node", "node", "typescript"]);
    for (const version of Object.values(others)) expect(version).toMatch(/^\d+\.\d+\.\d+$/);
    expect(fs.readFileSync(path.join(dir, files.at(-1)!))).toEqual(fs.readFileSync(tarball));
  });

  test.each([
    ["My Store", "my-store"],
    ['a"b`$&', "a-b"],
    ["hashlog", "my-hashlog"],
    ["ringbench", "my-ringbench"],
    ["___", "mine"],
  ])("derives the engine name from the folder: %s becomes %s", (dir, name) => {
    const starter = createEngineStarter(dir, "module", EMPTY_TARBALL);
    expect(readStarterFile(starter, "src/engine.ts")).toContain(`name: "${name}", version`);
    expect(JSON.parse(readStarterFile(starter, "package.json")).name).toBe(name);
  });

  test.each([
    ["module", "./src/engine.ts"],
    ["commonjs", "./dist/engine.js"],
  ] as const)("a project of type %s runs %s in its scripts", (type, engine) => {
    const manifest = JSON.parse(
      readStarterFile(createEngineStarter("mine", type, EMPTY_TARBALL), "package.json"),
    );
    expect(manifest.type).toBe(type);
    expect(manifest.scripts.test).toContain(`conform ${engine} `);
    expect(manifest.scripts.bench).toContain(`,${engine} `);
  });
});

describe("new gate", () => {
  const createGate = (dir: string, flags: Partial<GateStarterFlags> = {}) =>
    createGateStarter(dir, { type: undefined, ...flags }, EMPTY_TARBALL);

  test("adds files that git tracks despite .gitignore, and changes no existing file", async () => {
    const existingFiles = {
      "package.json": "{}",
      ".gitignore": "*.tgz\nvendor/\npackage-lock.json\n",
    };
    const dir = writeFiles(newDir(), existingFiles);
    const git = (...args: string[]) => execFileSync("git", args, { cwd: dir, encoding: "utf8" });
    git("init", "--quiet");
    const { exit, out } = await cli("new", "gate", dir, "--from", tarball);
    expect(exit).toBe(0);
    expect(out).toContain("The gate measures a placeholder Map until");
    writeFiles(dir, { "perf-gate/package-lock.json": "{}", "perf-gate/node_modules/a": "" });
    const names = [".gitignore", "README.md", "gate.sh", "gated-engine.js", "package-lock.json"];
    expect(git("ls-files", "--others", "--exclude-standard").trim().split("\n")).toEqual([
      ...[".github/workflows/perf-gate.yml", ".gitignore", "package.json"],
      ...[...names, "package.json", "vendor/ringbench-7.8.9.tgz"].map(
        (relativePath) => `perf-gate/${relativePath}`,
      ),
    ]);
    for (const [name, text] of Object.entries(existingFiles)) expect(read(dir, name)).toBe(text);
  });

  test.each([
    ["{}", undefined, "commonjs", "exports.engine ="],
    ['{ "type": "module" }', undefined, "module", "export const engine ="],
    ['{ "type": "module" }', "commonjs", "commonjs", "exports.engine ="],
  ] as const)(
    "package.json %s with --type %s gives a working %s adapter",
    (text, type, expectedType, line) => {
      const dir = createRepository({ "package.json": text });
      for (const file of createGate(dir, { type }).files)
        writeFiles(dir, { [file.path]: `${file.content}` });
      expect(JSON.parse(read(dir, "perf-gate/package.json")).type).toBe(expectedType);
      expect(read(dir, "perf-gate/gated-engine.js")).toContain(line);
      // ringbench is not installed here, so the adapter can import it only in a ringbench process.
      const args = [MAIN, "engines", "--engines", "./perf-gate/gated-engine.js", "--json"];
      const size = ["--benchmarks", "fillrandom,fillbatch,readrandom", "--records", "2000"];
      const options = { cwd: dir, encoding: "utf8", stdio: "pipe" } as const;
      const out = execFileSync(process.execPath, [...args, ...size], options);
      expect(JSON.parse(out).rows[2].perOperation[0].returns).toEqual({ OK: 2000 });
    },
  );

  const filesWithBuild = {
    "package.json": '{ "scripts": { "build": "tsc" } }',
    "package-lock.json": "",
  };
  test.each([
    [{}, {}, "true"],
    [{ "package.json": '{ "dependencies": {} }' }, {}, "npm install --no-package-lock"],
    [filesWithBuild, {}, "npm ci && npm run build"],
    [{ "yarn.lock": "" }, { build: "yarn && echo '$&' \"$1\"" }, "yarn && echo '$&' \"$1\""],
  ])("a repository with %j and the flags %j is built with %s", (files, flags, build) => {
    const script = readStarterFile(createGate(createRepository(files), flags), "perf-gate/gate.sh");
    const program = `ringbench() { printf '%s\\n' "$@"; }\n${script}`;
    const args = execFileSync("sh", ["-c", program], { encoding: "utf8" }).split("\n");
    expect(args[args.indexOf("--build") + 1]).toBe(build);
  });

  test("--engine replaces the adapter, with a path relative to each checkout", () => {
    const dir = createRepository(filesWithBuild);
    const starter = createGate(dir, { engine: path.join(dir, "dist/mine.js") });
    expect(readStarterFile(starter, "perf-gate/gate.sh")).toContain("\nengine=./dist/mine.js\n");
    expect(starter.files.map((file) => file.path)).not.toContain("perf-gate/gated-engine.js");
  });
});

describe("`new` fails without writing anything", () => {
  async function expectRejection(dir: string, args: readonly string[], message: string) {
    const before = listFiles(dir);
    const { exit, out, err } = await cli("new", args[0]!, dir, ...args.slice(1));
    expect(err).toContain(message);
    expect([exit, out, listFiles(dir)]).toEqual([64, "", before]);
  }

  const git = { ".git/HEAD": "" };
  test.each([
    [
      "engine",
      { "README.md": "", "src/engine.ts": "" },
      "already contains src/engine.ts, README.md",
    ],
    ["engine", { src: "" }, "as a directory: it is a file"],
    ["engine --type esm", {}, "one of module, commonjs"],
    ["engine --from ringbench", {}, "--from ringbench is neither a file nor a URL"],
    ["gate", {}, "not the root of a git repository"],
    ["gate", { ...git, "perf-gate/gate.sh": "" }, "already contains perf-gate/gate.sh"],
    ["gate", { ...git, "package.json": "{" }, "package.json is not valid JSON"],
    ["gate", { ...git, "pnpm-lock.yaml": "" }, "use --build to set the command"],
    ["gate --engine mine.js", git, "mine.js does not exist; use a path relative"],
    ["gate --engine ../mine.js", git, "is outside"],
    ["gate --engine a.js,b.js", git, "contains a comma"],
  ])("for %s in a folder with %j", async (args, files, message) => {
    await expectRejection(writeFiles(newDir(), files), args.split(" "), message);
  });

  test("if a target file is a dangling symbolic link", async () => {
    const dir = newDir();
    fs.symlinkSync("absent", path.join(dir, "package.json"));
    await expectRejection(dir, ["engine"], "already contains package.json");
  });

  test("if the vendored tarball of the --from version already exists", async () => {
    const dir = writeFiles(newDir(), { "vendor/ringbench-7.8.9.tgz": "" });
    await expectRejection(
      dir,
      ["engine", "--from", tarball],
      "contains vendor/ringbench-7.8.9.tgz",
    );
  });

  test("if --from is another package or not a tarball", async () => {
    await expectRejection(
      newDir(),
      ["engine", "--from", createTarball("other")],
      "is not the ringbench package",
    );
    const damaged = path.join(writeFiles(newDir(), { "a.tgz": "no tarball" }), "a.tgz");
    await expectRejection(newDir(), ["engine", "--from", damaged], "npm cannot read --from");
  });
});

// A merge queue waits for every required check, so a workflow without this event blocks it.
test.each(["engine", "gate"])("the workflow of new %s also runs in a merge queue", (kind) => {
  const { on } = parse(renderStarterTemplate(`${kind}-workflow.yml`));
  expect(on).toEqual(expect.arrayContaining(["pull_request", "merge_group"]));
});
