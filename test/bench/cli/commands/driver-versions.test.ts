// Drivers with other versions of their engines. Scripts stand in for the toolchains and registries.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { listUserCode } from "../../../../bench/plan/user-code.ts";
import { nameEngineAmong, parseSettings } from "../../../../bench/spec/engine-list.ts";
import { removeAdapterRevision } from "../../../../engines/native/package.ts";
import { loadEngine } from "../../../../engines/registry.ts";
import { driversSchema } from "../../../../reports/model/commands/drivers.ts";
import { resultSchema } from "../../../../reports/model/result.ts";
import { getEngineLabel } from "../../../../reports/stored/rows.ts";
import { nameEngines } from "../../../../reports/text/names/engine-names.ts";
import { cli, fakeCli } from "../run-cli.ts";

let dir: string;

/** The library has the version that the recipe has written into the driver's sources. */
const GO = `echo "$*" >>$D/builds; cat $3/go.mod >>$D/builds
version=$(sed -n 's/^const version = "\\(.*\\)"/\\1/p' $3/settings.go)
name=$3; while [ "$1" != -o ]; do shift; done; describe $name $version >"$2"`;

const CARGO = `echo "$*" >>$D/builds
case $1 in
  metadata) cat $D/metadata.json;;
  update) if [ -e $D/yanked ]; then echo "version 3.0.4 is yanked" >&2; exit 101; fi;;
  build) case "$*" in *public-api*) ;; *) [ ! -e $D/hidden ] || exit 101;; esac
    while [ "$1" != --target-dir ]; do shift; done; mkdir -p "$2/release"
    for end in so dylib; do
      { printf 'ringbench-driver/1 '; cat rust/fjall/src/description.json; printf '\\0'; } \\
        >"$2/release/libfjall_driver.$end"
    done;;
esac`;

const CC = 'while [ "$1" != -o ]; do shift; done; describe fake 1.2.3 >"$2"';

function writeFiles(root: string, files: Readonly<Record<string, string>>): string {
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
    fs.writeFileSync(path.join(root, name), text, { mode: 0o755 });
  }
  return root;
}

function createTool(script: string): string {
  const json = '{"name":"%s","description":"","version":"%s"}';
  return `#!/bin/sh\nD=${dir}\ncase $1 in *version) cat $D/compiler; exit;; esac
describe() { printf 'ringbench-driver/1 ${json}\\0' $1 $2; }\n${script}\n`;
}

beforeEach(() => {
  dir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "driver-versions-")));
  const tools = { "bin/go": GO, "bin/cargo": CARGO, "bin/cc": CC, "bin/mvn": "exit 1" };
  writeFiles(dir, { compiler: "first", builds: "" });
  for (const [name, script] of Object.entries(tools))
    writeFiles(dir, { [name]: createTool(script) });
  const variables = { RINGBENCH_DRIVERS: `${dir}/out`, XDG_CACHE_HOME: `${dir}/cache`, CC: "" };
  const all = { ...variables, PATH: `${dir}/bin:${process.env.PATH}`, RINGBENCH_CHECKOUTS: "" };
  for (const [name, value] of Object.entries(all)) vi.stubEnv(name, value);
  vi.stubEnv("CARGO_TARGET_DIR", "");
});

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  fs.rmSync(dir, { recursive: true });
});

const readBuilds = () => fs.readFileSync(`${dir}/builds`, "utf8");
const countBuilds = () => readBuilds().match(/^build /gm)?.length ?? 0;

async function readVersion(engine: string): Promise<string> {
  return removeAdapterRevision((await loadEngine(engine)).version());
}

/** `settings` builds its engines as every command does, and never opens them. */
async function provide(...engines: string[]): Promise<void> {
  const { exit, err } = await cli("settings", ...engines);
  expect(exit, err).toBe(0);
}

function git(cwd: string, ...args: string[]): string {
  const author = ["-c", "user.name=a", "-c", "user.email=a@localhost"];
  return execFileSync("git", [...author, ...args], { cwd, encoding: "utf8" }).trim();
}

function createCheckout(): string {
  const files = { "go.mod": "module go.etcd.io/bbolt\n", "db.go": "package bbolt\n" };
  const repo = writeFiles(`${dir}/my bbolt`, files);
  for (const args of [
    ["init", "-q"],
    ["add", "."],
    ["commit", "-qm", "a"],
  ])
    git(repo, ...args);
  return repo;
}

/** @param lock the Cargo.lock that the crate was published with */
function publishFjall(version: string, lock: string): void {
  const dependencies = [{ name: "lsm-tree", req: "~3.1.6" }];
  const manifest = `${writeFiles(`${dir}/crate`, { "Cargo.lock": lock })}/Cargo.toml`;
  const packages = [{ name: "fjall", version, manifest_path: manifest, dependencies }];
  writeFiles(dir, { "metadata.json": JSON.stringify({ packages }) });
}

test("a release is built once, with its own dependencies, and is listed", async () => {
  await provide("BBolt@v1.4.3", "bbolt");
  await provide("bbolt@1.4.3", "bbolt");
  expect(countBuilds()).toBe(2);
  expect(readBuilds()).toMatch(/^require go.etcd.io\/bbolt v1.4.3\nbuild /m);
  expect([await readVersion("bbolt@1.4.3"), await readVersion("bbolt")]).toEqual([
    "1.4.3",
    "1.5.1",
  ]);
  const { drivers } = driversSchema.parse(JSON.parse((await cli("drivers", "list", "--json")).out));
  expect(drivers).toContainEqual(expect.objectContaining({ name: "bbolt@1.4.3", state: "built" }));
});

test("a folder is built again when it changes, and its version says so", async () => {
  const repo = createCheckout();
  const engine = `bbolt@${repo}`;
  const commit = git(repo, "rev-parse", "HEAD").slice(0, 10);
  await provide(engine);
  expect(await readVersion(engine)).toBe(`unreleased (commit ${commit})`);
  writeFiles(repo, { "results/settings-bbolt.go": "", "notes.txt": "" });
  await provide(engine);
  expect(countBuilds()).toBe(1);
  const versions = new Set<string>();
  for (const files of [{ "db.go": "package bbolt // a\n" }, { "new.go": "" }]) {
    writeFiles(repo, files);
    await provide(engine);
    versions.add(await readVersion(engine));
  }
  expect([countBuilds(), versions.size]).toEqual([3, 2]);
  for (const version of versions) expect(version).toContain(`commit ${commit} with changes`);
  expect([listUserCode(engine), listUserCode("bbolt@1.4.3")]).toEqual([[engine], []]);
});

test.each(["linked/a.go", "my bbolt/tune.txt", "my bbolt/internal/results/a.S"])(
  "a change of %s, which git does not track, is a change of the folder",
  async (file) => {
    const repo = writeFiles(createCheckout(), { "tune.go": "//go:embed *.txt\n" });
    writeFiles(dir, { "linked/a.go": "", [file]: "first" });
    fs.symlinkSync(`${dir}/linked`, `${repo}/linked`);
    await provide(`bbolt@${repo}`);
    writeFiles(dir, { [file]: "second" });
    await provide(`bbolt@${repo}`);
    expect(countBuilds()).toBe(2);
  },
);

test("an experiment file builds its folder", async () => {
  writeFiles(dir, { "a.yaml": `engine: bbolt@${createCheckout()}\nworkload: workloada\n` });
  const { exit, err } = await cli("run", `${dir}/a.yaml`, "--dry-run");
  expect([exit, err]).toEqual([0, expect.stringContaining("a real run would build it")]);
});

test("a folder that changes during its build installs nothing", async () => {
  const repo = createCheckout();
  writeFiles(dir, { "bin/go": createTool(`echo >>"${repo}/db.go"; ${GO}`) });
  const { exit, err } = await cli("drivers", "build", `bbolt@${repo}`);
  expect([exit, fs.readdirSync(`${dir}/out`)]).toEqual([70, []]);
  expect(err).toContain("has changed during the build");
});

test("a change in a crate that a folder names by its path is a change of the folder", async () => {
  const manifest = '[package]\nname = "fjall"\n[dependencies]\nlsm-tree = { path = "../tree" }\n';
  writeFiles(dir, { "fjall/Cargo.toml": manifest, "tree/Cargo.toml": "", "tree/src/lib.rs": "" });
  publishFjall("3.1.13", "");
  await provide(`fjall@${dir}/fjall`);
  writeFiles(dir, { "tree/src/lib.rs": "// a" });
  await provide(`fjall@${dir}/fjall`);
  expect(countBuilds()).toBe(2);
});

test.each([
  ['name = "lsm-tree"\nversion = "3.1.8"', "3.1.8"],
  ["", "3.1.6"],
])("a release of fjall gets the lsm-tree of its time, from the lock %j", async (lock, release) => {
  publishFjall("3.1.9", lock);
  await provide("fjall@3.1.9");
  expect(readBuilds()).toContain(`update --package lsm-tree --precise ${release} `);
  expect(await readVersion("fjall@3.1.9")).toBe("3.1.9");
});

test("fjall is built without its hidden API if that has changed", async () => {
  publishFjall("3.1.9", "");
  writeFiles(dir, { hidden: "" });
  await provide("fjall@3.1.9");
  expect((await loadEngine("fjall@3.1.9")).supports.compact).toBe(false);
});

test("a release that needs yanked crates is refused by name", async () => {
  writeFiles(dir, { yanked: "" });
  const { exit, err } = await cli("drivers", "build", "fjall@3.0.4");
  expect([exit, err]).toEqual([70, expect.stringMatching(/fjall 3\.0\.4 needs crates .* yanked/)]);
});

test("beside another version, Pebble is built without its private state too", async () => {
  await provide("pebble@2.1.6", "pebble");
  expect(readBuilds().match(/^build .*-tags=unpinned/gm)).toHaveLength(2);
  expect(fs.existsSync(`${dir}/out/pebble.so`)).toBe(false);
});

test("every Pebble accepts a newer Go, and keeps the user's tags", async () => {
  vi.stubEnv("GOFLAGS", "-p=1 -tags=invariants");
  await provide("pebble");
  await provide("pebble@2.1.6");
  expect(readBuilds().match(/-tags=\S+/g)).toEqual([
    "-tags=untested_go_version,invariants",
    "-tags=unpinned,untested_go_version,invariants",
  ]);
});

test("a version that another compiler has built is built again", async () => {
  await provide("bbolt");
  writeFiles(dir, { compiler: "second" });
  await provide("bbolt");
  expect(countBuilds()).toBe(1);
  await provide("bbolt@1.4.3", "bbolt");
  expect(countBuilds()).toBe(3);
});

test.each([
  ["fjall@2.11.2", /supports fjall 3\.0\.0 to 3\.x/],
  ["redb@6.0.0", /supports redb 4\.0\.0 to 5\.x/],
  ["sqlite-native@3.47.0", /supports sqlite-native 3\.46\.0, 3\.48\.0/],
  ["fjall@latest", /no version; name a release in full/],
  ["fjall@/missing", /\/missing is no folder/],
  ["badger@DIR/bolt", /it is the module go\.etcd\.io\/bbolt/],
  ["pebble@DIR/master", /needs \/v2; check out pebble-release-2\.1/],
  ["bbolt@DIR/replaced", /`replace`, which Go ignores/],
  ["rocksdb-native@DIR/bolt", /it has no librocksdb/],
  ["rocksdb-native@DIR/rocks,rocksdb-native@10.4.2", /built by you, but .* from the jar/],
])("--engines %s is refused before anything is built", async (engines, message) => {
  const module = "module go.etcd.io/bbolt\n";
  writeFiles(dir, { "bolt/go.mod": module, "replaced/go.mod": `${module}replace a => ../a\n` });
  writeFiles(dir, { "master/go.mod": "module github.com/cockroachdb/pebble\n" });
  writeFiles(dir, { "rocks/build/librocksdb.so.11": "" });
  const list = `bbolt,${engines.replace("DIR", dir)}`;
  const { exit, err } = await cli("engines", "--engines", list, "--dir", `${dir}/data`);
  expect([exit, readBuilds()]).toEqual([64, ""]);
  expect(err.replace(/\s+/g, " ")).toMatch(message);
});

test("a package with such a name keeps its meaning", async () => {
  writeFiles(dir, { "node_modules/fjall@3.1.9/index.js": "" });
  vi.spyOn(process, "cwd").mockReturnValue(dir);
  await expect(loadEngine("fjall@3.1.9")).rejects.toThrow("does not export a valid EngineModule");
});

test("a setting of a driver applies to all its versions", () => {
  const engines = ["fjall@3.1.9", "fjall", "redb"];
  const settings = parseSettings(["fjall.bloomBits=0", "fjall@3.1.9.blockBytes=512"], engines);
  expect(Object.fromEntries(settings)).toEqual({
    "fjall@3.1.9": { bloomBits: 0, blockBytes: 512 },
    fjall: { bloomBits: 0 },
  });
});

test("a row has the version in its name only beside another version", () => {
  expect(nameEngineAmong("fjall@3.1.9", "fjall", ["fjall@3.1.9", "redb"])).toBe("fjall");
  expect(nameEngineAmong("fjall@3.1.9", "fjall", ["fjall@3.1.9", "fjall"])).toBe("fjall@3.1.9");
});

/** Measures synthetic rows. `true` replaces the process that would fail to open a stand-in. */
async function measure(...args: string[]) {
  vi.spyOn(process, "execPath", "get").mockReturnValue("true");
  const folder = fs.mkdtempSync(`${dir}/result-`);
  const { exit, err } = await fakeCli(...args, "--out", folder);
  expect(exit, err).toBe(0);
  const text = fs.readFileSync(`${folder}/result.json`, "utf8");
  const { rows, claims } = resultSchema.parse(JSON.parse(text));
  const names = rows.map((row) => `${row.engine}: ${removeAdapterRevision(row.engineVersion)}`);
  return { rows, claims, err, names: [...new Set(names)].sort() };
}

function runExperiment(...lines: string[]) {
  const workload = "workload: { name: workloadc, records: 10, operations: 10 }";
  writeFiles(dir, { "a.yaml": [...lines, workload].join("\n") });
  return measure("run", `${dir}/a.yaml`);
}

test("a cluster has the version in its name only beside another version", async () => {
  const alone = await runExperiment("engine: bbolt@1.4.3", "target: [engine, processes]");
  expect(alone.names).toEqual(["bbolt x3 n3 QUORUM processes: 1.4.3", "bbolt: 1.4.3"]);
  for (const { store } of alone.rows) expect(store).toEqual({ engine: "bbolt" });
  const both = await runExperiment("engine: [bbolt@1.4.3, bbolt]", "target: processes");
  expect(both.names).toEqual([
    "bbolt x3 n3 QUORUM processes: 1.5.1",
    "bbolt@1.4.3 x3 n3 QUORUM processes: 1.4.3",
  ]);
  expect(both.rows.map(getEngineLabel).sort()).toEqual(["bbolt", "bbolt@1.4.3"]);
  expect(both.err).toContain("] bbolt@1.4.3 (3 nodes, ");
});

test("a claim finds the cluster of a version", async () => {
  const claims = ['claims: ["bbolt@1.4.3 throughput > 1"]', "repeat: 6"];
  const result = await runExperiment("engine: bbolt@1.4.3", "target: processes", ...claims);
  expect(result.claims).toMatchObject([{ verdict: "holds" }]);
});

test("folders with spaces keep their names beside the alias of a cluster", async () => {
  const files = { "go.mod": "module go.etcd.io/bbolt\n" };
  const engines = ["my a", "my b"].map((name) => `bbolt@${writeFiles(`${dir}/${name}`, files)}`);
  const { rows } = await runExperiment(
    `engine: [${engines}]`,
    "target: processes",
    "cluster: { as: small }",
  );
  expect(rows.map(({ engine }) => engine)).toEqual([
    "bbolt@.../my a small",
    "bbolt@.../my b small",
  ]);
});

test("the progress of engines tells two versions apart", async () => {
  const sizes = ["--records", "10", "--benchmarks", "readrandom"];
  const { err } = await measure("engines", "--engines", "bbolt@1.4.3,bbolt", ...sizes);
  expect(err).toContain("] bbolt@1.4.3 readrandom");
  expect(err).toContain("] bbolt readrandom");
});

test("choose records a version in the name only beside another version", async () => {
  const engines = ["--engines", "badger@4.5.0,bbolt@1.4.3,bbolt"];
  const sizes = ["--data", "10KB", "--durability", "os", "--seconds", "1"];
  const { rows } = await measure("choose", ...engines, "--reads", "100%", ...sizes);
  expect(Object.fromEntries(rows.map(({ engine, store }) => [engine, store]))).toEqual({
    badger: { engine: "badger" },
    "bbolt@1.4.3": { engine: "bbolt", version: "1.4.3" },
    bbolt: { engine: "bbolt" },
  });
});

test("quorum tells two versions apart", async () => {
  const settings = ["--target", "processes", "--records", "100", "--n", "1"];
  const { rows } = await measure("quorum", "--engine", "bbolt@1.4.3,bbolt", ...settings);
  expect(new Set(rows.map(getEngineLabel))).toEqual(new Set(["bbolt@1.4.3", "bbolt"]));
});

test("the name of a version keeps the settings that distinguish it", () => {
  const old = { engine: "fjall", version: "3.1.9", settings: { bloomBits: "0" } };
  const names = nameEngines(new Map(Object.entries({ old, pinned: { engine: "fjall" } })));
  expect([...names.values()].map(({ name }) => name)).toEqual(["fjall@3.1.9 bloomBits=0", "fjall"]);
});

test.each([".", "REPO", "../my bbolt"])("a gate builds each version's own %s", async (folder) => {
  const repo = createCheckout();
  writeFiles(repo, { "db.go": "package bbolt // a\n" });
  const main = path.join(import.meta.dirname, "../../../../bench/cli/main.ts");
  const engine = `bbolt@${folder.replace("REPO", repo)}`;
  const args = [main, "gate", "ab", "--base", "HEAD", "--", "engines", "--engines", engine];
  // The stand-in cannot be opened, so the gate fails in its first run.
  const run = () => execFileSync(process.execPath, args, { cwd: repo, stdio: "pipe" });
  expect(run).toThrow(/engines --engines bbolt@\. .*exited/);
  const folders = [...readBuilds().matchAll(/=> "(.*)"/g)].map(([, built]) => built);
  expect(folders).toEqual([repo, expect.stringMatching(/\/base$/)]);
});

test("a gate refuses a folder that is in neither version", () => {
  const other = writeFiles(`${dir}/other`, { "go.mod": "module go.etcd.io/bbolt\n" });
  const main = path.join(import.meta.dirname, "../../../../bench/cli/main.ts");
  const args = [main, "gate", "ab", "--base", "HEAD", "--", "engines", `--engines=bbolt@${other}`];
  const run = () => execFileSync(process.execPath, args, { cwd: createCheckout(), stdio: "pipe" });
  expect(run).toThrow(/both versions would measure/);
});

test("a gate in an engine's repository refuses to compare the pinned release with itself", () => {
  const main = path.join(import.meta.dirname, "../../../../bench/cli/main.ts");
  const args = [main, "gate", "ab", "--base", "HEAD", "--", "engines", "--engines=bbolt"];
  const run = () => execFileSync(process.execPath, args, { cwd: createCheckout(), stdio: "pipe" });
  expect(run).toThrow(/pinned release of bbolt; .* use --engines bbolt@\./);
});
