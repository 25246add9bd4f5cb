// Tests the files that `ringbench new` generates, and the inputs that it rejects. `new engine`
// creates a starter project for a storage engine, and `new gate` adds a performance regression
// check to a repository. test/starters.test.ts installs and runs the generated projects.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { parse } from "yaml";
import {
  type BenchmarkGateFlags,
  TOOLS_PLANNER,
} from "../../../../bench/addons/tools/new/planner.ts";
import { createEngineStarter } from "../../../../bench/cli/commands/new/engine.ts";
import { createGateStarter } from "../../../../bench/cli/commands/new/gate.ts";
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

const INSTALLED = "node_modules/ringbench/dist/bench/cli/main.js";

/** Runs gate.sh with a shell in place of its Node, so that a shell script can be its ringbench. */
function runGateScript(dir: string, env: NodeJS.ProcessEnv = process.env, ...args: string[]) {
  const cwd = path.join(dir, "perf-gate");
  const options = { cwd, env: { ...env, GATE_NODE: "/bin/sh" }, encoding: "utf8" } as const;
  return execFileSync("sh", ["gate.sh", ...args], options);
}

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
    expect(Object.keys(others)).toEqual(["@types/node", "typescript"]);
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
    expect(manifest.scripts.bench).toContain(`start --engines ${engine},`);
    expect(manifest.scripts.grid).toContain(`quorum --engine ${engine},`);
    expect(manifest.scripts.faults).toContain(`--suite faults --engines ${engine} `);
  });
});

describe("new gate", () => {
  const createGate = (dir: string, flags: Partial<BenchmarkGateFlags> = {}) =>
    createGateStarter(dir, { type: undefined, ...flags }, EMPTY_TARBALL, TOOLS_PLANNER);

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
    expect(out).toContain("The gate fails until");
    writeFiles(dir, { "perf-gate/package-lock.json": "{}", "perf-gate/node_modules/a": "" });
    writeFiles(dir, { "results/gate-flame-graph.html": "" });
    const names = [".gitignore", "README.md", "gate.sh", "gated-engine.js", "package-lock.json"];
    expect(git("ls-files", "--others", "--exclude-standard").trim().split("\n")).toEqual([
      ...[".github/workflows/perf-gate.yml", ".gitignore", "package.json"],
      ...[...names, "package.json", "vendor/ringbench-7.8.9.tgz"].map(
        (relativePath) => `perf-gate/${relativePath}`,
      ),
      "results/.gitignore",
    ]);
    for (const [name, text] of Object.entries(existingFiles)) expect(read(dir, name)).toBe(text);
  });

  test.each([
    ["is ignored", { ".gitignore": "results/\n" }, "."],
    ["has a .gitignore", { "results/.gitignore": "*.html\n", a: "" }, "a"],
    ["is tracked", { "results/paper.csv": "" }, "."],
    ["is a file", { results: "", a: "" }, "a"],
  ])("leaves results/ alone if it %s", (_, files, tracked) => {
    const dir = writeFiles(newDir(), files);
    execFileSync("sh", ["-c", `git init --quiet && git add ${tracked}`], { cwd: dir });
    const starter = createGate(dir, {});
    expect(starter.files.map((file) => file.path)).not.toContain("results/.gitignore");
    expect(starter.steps.join()).not.toContain("results");
  });

  test.each([
    ["{}", undefined, "commonjs", "exports.engine ="],
    ['{ "type": "module" }', undefined, "module", "export const engine ="],
    ['{ "type": "module" }', "commonjs", "commonjs", "exports.engine ="],
  ] as const)(
    "package.json %s with --type %s gives a %s adapter that works once it has a store",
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
      const measure = () => execFileSync(process.execPath, [...args, ...size], options);
      expect(measure).toThrow("does not call your store yet");
      const adapter = read(dir, "perf-gate/gated-engine.js");
      writeFiles(dir, {
        "perf-gate/gated-engine.js": adapter
          .replace("= notConnected();", "= Map;")
          .replace("(options.dir)", "()"),
      });
      const out = measure();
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
    const dir = createRepository({ ...files, [`perf-gate/${INSTALLED}`]: `printf '%s\\n' "$@"` });
    const script = readStarterFile(createGate(dir, flags), "perf-gate/gate.sh");
    const args = runGateScript(writeFiles(dir, { "perf-gate/gate.sh": script })).split("\n");
    expect(args[args.indexOf("--build") + 1]).toBe(build);
  });

  test.each([
    ["dependencies", {}, [], "npm install --no-package-lock"],
    ["devDependencies", { "package-lock.json": "" }, [], "npm ci"],
    ["devDependencies", { "yarn.lock": "" }, ["--build", "yarn # a: b"], "yarn # a: b"],
  ])("reuses a ringbench in the project's %s, with %j", async (kind, files, flags, install) => {
    const manifest = JSON.stringify({ [kind]: { ringbench: "file:a.tgz" } });
    const dir = createRepository({ ...files, "package.json": manifest, [INSTALLED]: "echo own" });
    expect(await cli("new", "gate", dir, ...flags)).toMatchObject({ exit: 0, err: "" });
    const written = listFiles(path.join(dir, "perf-gate"));
    expect(written).toEqual(["README.md", "gate.sh", "gated-engine.js", "package.json"]);
    expect(runGateScript(dir)).toBe("own\n");
    const { steps } = parse(read(dir, ".github/workflows/perf-gate.yml")).jobs.gate;
    expect(steps[1]).toEqual({ run: install });
  });

  test("--from pins a ringbench although the project has one", async () => {
    const dir = createRepository({ "package.json": '{ "dependencies": { "ringbench": "1" } }' });
    await cli("new", "gate", dir, "--from", tarball);
    expect(listFiles(dir)).toContain("perf-gate/vendor/ringbench-7.8.9.tgz");
  });

  test("--engine replaces the adapter, with a path relative to each checkout", () => {
    const dir = createRepository(filesWithBuild);
    const starter = createGate(dir, { engine: path.join(dir, "dist/mine.js") });
    expect(readStarterFile(starter, "perf-gate/gate.sh")).toContain("\nengine=./dist/mine.js\n");
    expect(starter.files.map((file) => file.path)).not.toContain("perf-gate/gated-engine.js");
  });
});

describe("new gate for a project's own benchmark", () => {
  type Files = Record<string, string>;

  // The tests above run the real `npm pack`, which for a tarball only makes a copy.
  beforeAll(() => {
    const npm = '#!/bin/sh\ncp "$3" ringbench-7.8.9.tgz';
    const bin = writeFiles(path.join(tempDir, "bin"), { npm });
    fs.chmodSync(path.join(bin, "npm"), 0o755);
    vi.stubEnv("PATH", `${bin}:${process.env.PATH}`);
  });
  afterAll(() => void vi.unstubAllEnvs());

  /** Generates the gate, and runs its script with a stub that prints its PATH and arguments. */
  async function generate(files: Files, ...flags: string[]) {
    const dir = createRepository(files);
    const { exit, out, err } = await cli("new", "gate", dir, "--from", tarball, ...flags);
    expect([exit, err]).toEqual([0, ""]);
    const bin = path.join(dir, "perf-gate/node_modules/.bin");
    const stub = `printf '%s\\0' "$PATH$npm_config_omit" "$@"`;
    writeFiles(dir, { [`perf-gate/${INSTALLED}`]: stub });
    // npm sets both for its scripts, and neither may reach the project's tools.
    const PATH = `${bin}:${dir}/node_modules/.bin:/my tools:/usr/bin:/bin`;
    const printed = runGateScript(dir, { PATH, npm_config_omit: "optional" }, "--runs", "6");
    const [searchPath, ...args] = printed.split("\0").slice(0, -1);
    const flag = (name: string) => (args.includes(name) ? args[args.indexOf(name) + 1] : undefined);
    const { steps } = parse(read(dir, ".github/workflows/perf-gate.yml")).jobs.gate;
    return { dir, out, searchPath, args, flag, setup: steps.slice(1, -2), run: steps.at(-1).run };
  }

  const GO_BENCHMARK = "package a\n\nfunc BenchmarkGet(b *testing.B) {}\n";
  const GO = { "go.mod": "module a\n", "kv/a_test.go": GO_BENCHMARK };

  test("gates Go benchmarks with the project's tools, and stays out of the module", async () => {
    const { dir, out, args, searchPath, setup } = await generate(GO);
    expect(out).toContain("Found Go benchmarks in kv/a_test.go.");
    expect(args).toEqual([
      ...["gate", "ab", "--build", expect.stringContaining('-run "^$" ./...')],
      ...["--command", expect.stringContaining("-bench . -benchmem -benchtime 150ms ./...")],
      ...["--format", "go", "--runs", "6"],
    ]);
    expect(searchPath).toBe("/my tools:/usr/bin:/bin");
    expect(setup).toEqual([{ uses: "actions/setup-go@v6", with: { "go-version-file": "go.mod" } }]);
    expect(read(dir, "perf-gate/go.mod")).toMatch(/^module perf-gate$/m);
    const outside = listFiles(dir).filter((file) => !/^(perf-gate|\.git)/.test(file));
    expect(outside).toEqual([...Object.keys(GO), "results/.gitignore"]);
  });

  test.each([
    ["bbolt", { ...GO, "go.mod": "module go.etcd.io/bbolt\n" }, "setup-go"],
    ["fjall", { "Cargo.toml": '[package]\nedition = "2021"\nname = "fjall"\n' }, "rustup"],
  ])("gates the repository of %s through its driver", async (name, files, toolchain) => {
    const { flag, setup } = await generate(files);
    expect([flag("--engines"), flag("--command")]).toEqual([`${name}@.`, undefined]);
    expect(JSON.stringify(setup)).toContain(toolchain);
  });

  test("a release branch of Pebble gets a current Go, and itself as the base", async () => {
    const { setup, out } = await generate({
      "go.mod": "module github.com/cockroachdb/pebble/v2\n\ngo 1.23\n",
    });
    expect(setup[0]).toEqual({ uses: "actions/setup-go@v6", with: { "go-version": "stable" } });
    expect(out).toContain("npm run gate -- --base origin/pebble-release-2.1");
  });

  test("leaves the native engines out of the installation", async () => {
    expect(read((await generate(GO)).dir, "perf-gate/.npmrc")).toBe("omit=optional\n");
  });

  const goModule = (dir: string) => ({ [`${dir}/go.mod`]: "", [`${dir}/a_test.go`]: GO_BENCHMARK });
  test.each([
    [{ ...GO, ...goModule("v2"), "tools/go.mod": "" }, ["auto .", "auto ./v2"], "go.mod"],
    [{ ...goModule("my server"), ...goModule("x/_old") }, ["auto ./my server"], "my server/go.mod"],
    [{ "go.work": "", ...goModule("a"), ...goModule("old") }, ["auto ./a", "off ./old"], "go.work"],
  ])("runs each Go module with benchmarks, also a later one: %j", async (files, calls, goFile) => {
    const { dir, setup } = await generate(files);
    const stubs = {
      // The workspace of this Go lists every module but `old`.
      go: '#!/bin/sh\nif [ $1 = list ]; then pwd | grep -v old$; else echo "$GOWORK $3"; fi',
      [`perf-gate/${INSTALLED}`]: 'sh -c "$4" && sh -c "$6"',
    };
    writeFiles(dir, { ...stubs, ...goModule("z") });
    fs.chmodSync(path.join(dir, "go"), 0o755);
    const script =
      "rm -r .git; git init -q; PATH=$PWD:$PATH GOWORK= GATE_NODE=sh sh perf-gate/gate.sh";
    expect(execFileSync("sh", ["-ec", script], { cwd: dir, encoding: "utf8" })).toBe(
      `${calls.join("\n")}\nauto ./z\n`.repeat(2),
    );
    expect(setup[0].with).toEqual({ "go-version-file": goFile });
  });

  test("the workflow checks out submodules", async () => {
    const workflow = read((await generate(GO)).dir, ".github/workflows/perf-gate.yml");
    expect(parse(workflow).jobs.gate.steps[0].with.submodules).toBe("recursive");
  });

  test("the workflow compares only the change that adds the gate with itself", async () => {
    const { dir, run } = await generate(GO);
    const commit = "git -c user.name=a -c user.email=a@localhost commit -q --allow-empty -m a";
    const step = `(cd perf-gate; npx() { :; }; npm() { echo "$@"; }\n${run})`;
    const script = ["rm -r .git; git init -q", commit, "git add .", commit, step, commit, step];
    expect(execFileSync("sh", ["-ec", script.join("\n")], { cwd: dir, encoding: "utf8" })).toBe(
      "This change adds the gate, so it is compared with itself.\n" +
        "run gate -- --base HEAD\nrun gate --\n",
    );
  });

  const CRITERION = "criterion::criterion_main!(all);";
  const crate = (name: string, rest = "") => `[package]\nname = "${name}"\n${rest}`;
  const target = (name: string, rest = "") =>
    `[[bench]] # a comment\r\nname = '${name}'\r\nharness = false\r\n${rest}`;

  test("names the Criterion targets of a package, and no other target", async () => {
    const targets = [target("a"), target("b", 'path = "perf/x.rs"\n'), target("divan")];
    const { flag, out, setup } = await generate({
      "Cargo.toml": crate("kv", `${targets.join("")}[[bench]]\nname = "libtest"\n`),
      "benches/a/main.rs": CRITERION,
      "perf/x.rs": CRITERION,
      "benches/divan.rs": "divan::main();",
      "benches/libtest.rs": CRITERION,
    });
    expect(out).toContain("Found the Criterion targets a, b.");
    expect(flag("--build")).toBe("cargo bench --bench a --bench b --no-run");
    expect(flag("--command")).toBe(
      "cargo bench --bench a --bench b -- --warm-up-time 0.05 --measurement-time 0.2 " +
        "--sample-size 10 --nresamples 2000 --noplot",
    );
    expect(setup).toEqual([{ run: expect.stringContaining("rustup toolchain install") }]);
  });

  const member = (folder: string, name: string, rest = "") => ({
    [`${folder}/Cargo.toml`]: crate(name, target(name, rest)),
    [`${folder}/benches/${name}.rs`]: CRITERION,
  });

  test("selects the members of a workspace, with the features that they require", async () => {
    const { flag, out } = await generate({
      "Cargo.toml":
        '[workspace]\nmembers = [\n  "./crates/*", # "fuzz"\n]\nexclude = ["crates/old"]\n' +
        '[workspace.dependencies]\nc = { path = "lib/" }\n',
      ...member("crates/a", "a", 'required-features = ["fast"]\n'),
      ...member("crates/old", "old"),
      ...member("fuzz", "fuzz"),
      ...member("lib", "c"),
    });
    expect(flag("--build")).toBe(
      "cargo bench -p a --features a/fast --bench a -p c --bench c --no-run",
    );
    expect(out).not.toContain("`exclude`");
  });

  test("warns if a workspace would take the gate's folder for a member", async () => {
    const files = { "Cargo.toml": '[workspace]\nmembers = ["*"]\n', ...member("a", "a") };
    expect((await generate(files)).out).toContain("add that folder to `exclude`");
  });

  test.each([
    ['[dev-dependencies]\ncriterion = { version = "0.3" }\n', ""],
    ["", '[[package]]\nname = "criterion"\nversion = "0.3.6"\n'],
  ])("gives Criterion 0.3 whole seconds: %j %j", async (declared, lock) => {
    const { flag } = await generate({
      "Cargo.toml": crate("kv", target("a") + declared),
      "Cargo.lock": lock,
      "benches/a.rs": CRITERION,
    });
    expect(flag("--command")).toContain("--warm-up-time 1 --measurement-time 1 ");
  });

  const OLD_SUITE = 'import { bench, describe } from "vitest";';
  const NEW_SUITE = 'test("get", async ({ bench }) => {});';
  test.each([
    ["^4.1.0", OLD_SUITE, "--outputJson"],
    ["catalog:", OLD_SUITE, "--outputJson"],
    ["~5.0.0", NEW_SUITE, "--reporter=json --outputFile"],
    ["latest", NEW_SUITE, "--reporter=json --outputFile"],
  ])("Vitest %s with %s writes its results with %s", async (vitest, source, output) => {
    const { flag, setup } = await generate({
      "package.json": JSON.stringify({ devDependencies: { vitest } }),
      "package-lock.json": "",
      ".nvmrc": "22",
      "src/a.bench.ts": source,
    });
    expect(flag("--build")).toBe("npm ci");
    expect(flag("--command")).toBe(
      `npx vitest bench --run --no-file-parallelism ${output}=${flag("--result-file")}`,
    );
    expect(setup).toEqual([
      { uses: "actions/setup-node@v6", with: { "node-version-file": ".nvmrc" } },
    ]);
  });

  const TINYBENCH = 'import { Bench } from "tinybench";\nawait bench.run();\n';
  test.each([
    [{ scripts: { test: "vitest", perf: "tsx ./a.bench.ts" } }, "npm run --silent perf"],
    [{ devDependencies: { tsx: "4", vitest: "4" } }, "npx tsx ./a.bench.ts"],
    [{}, "node ./a.bench.ts"],
  ])("with the package.json %j, a tinybench script runs as %s", async (manifest, command) => {
    const { flag, out } = await generate({
      "package.json": JSON.stringify(manifest),
      "a.bench.ts": `${TINYBENCH}console.log(JSON.stringify(tasks));`,
      "a-table.js": TINYBENCH,
    });
    expect([flag("--command"), flag("--format")]).toEqual([command, "tinybench"]);
    expect(out).toContain("leaves out the tinybench code in a-table.js");
    expect(out).not.toContain("does not seem to print");
  });

  test("says what a tinybench script must print", async () => {
    const { out } = await generate({ "package.json": "{}", "a.js": TINYBENCH });
    expect(out).toMatch(/a\.js does not seem to print .*\n {2}console\.log\(JSON\.stringify/);
    expect(out).toContain("RINGBENCH_FILTER");
  });

  test("names the benchmarks of a second tool, and lets --build override", async () => {
    const files = { ...GO, "package.json": "{}", "a.js": TINYBENCH };
    const { flag, out } = await generate(files, "--build", "make");
    expect([flag("--build"), flag("--format")]).toEqual(["make", "go"]);
    expect(out).toContain("Also found the tinybench script a.js");
  });

  test.each(["make  bench $X {{flags}}", "a '$&' \"`b`\" \\\n$(c) \\$"])(
    "--command %j reaches the gate unchanged",
    async (command) => {
      const flags = ["--command", command, "--format", "ycsb", "--result-file", "my out"];
      const { args, setup } = await generate(GO, ...flags);
      expect(args.slice(2, -2)).toEqual(["--build", "true", ...flags]);
      expect(setup).toMatchObject([{ uses: "actions/setup-go@v6" }]);
    },
  );

  test.each<Files>([
    { "a_test.go": GO_BENCHMARK },
    { "go.mod": "", "a_test.go": "func Benchmarking() {}\n// func BenchmarkGet() {}" },
    { "go.mod": "", "vendor/a/a_test.go": GO_BENCHMARK, "_old/a_test.go": GO_BENCHMARK },
    { "a/go.mod": "", "b/a_test.go": GO_BENCHMARK },
    { "go.mod": "", "a/.git": "", "a/a_test.go": GO_BENCHMARK },
    { "package.json": "{}", "node_modules/a/a.js": TINYBENCH, "a.bench.ts": OLD_SUITE },
  ])("writes the gate of a store, and mentions --command, for %j", async (files) => {
    const { flag, out } = await generate(files);
    expect([flag("--command"), flag("--"), flag("--fail-on")]).toEqual([
      undefined,
      "engines",
      undefined,
    ]);
    expect(out).toMatch(/Found no benchmark .* --command/);
  });

  test.each(["--engine=mine.js", "--type=module"])("%s gates a store all the same", async (arg) => {
    const { flag, out } = await generate({ ...GO, "mine.js": "" }, arg);
    expect([flag("--command"), flag("--"), flag("--fail-on")]).toEqual([
      undefined,
      "engines",
      undefined,
    ]);
    expect(out).not.toContain("Found");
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
    ["gate", { ...git, "go.mod": "module github.com/cockroachdb/pebble" }, "pebble-release-2.1"],
    ["gate --engine mine.js", git, "mine.js does not exist; use a path relative"],
    ["gate --engine ../mine.js", git, "is outside"],
    ["gate --engine a.js,b.js", git, "contains a comma"],
    ["gate --command a --engine mine.js", git, "and --engine a store: use only one"],
    ["gate --command a --type module", git, "and --type a store: use only one"],
    ["gate --command=", git, "--command is empty"],
    ["gate --command a --format nosuch", git, "one of go, criterion"],
    ["gate --result-file a", git, "--result-file describes the results of --command"],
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
test.each(["engine-workflow.yml", "gate-workflow.txt"])("%s also runs in a merge queue", (name) => {
  const { on } = parse(renderStarterTemplate(name));
  expect(on).toEqual(expect.arrayContaining(["pull_request", "merge_group"]));
});
