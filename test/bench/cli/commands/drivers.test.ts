import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { choose, plan, run } from "../../../../bench/library/benchmarks.ts";
import { loadEngine } from "../../../../engines/registry.ts";
import { driversSchema } from "../../../../reports/model/commands/drivers.ts";
import { writeDescribedFile } from "../../../support/described-file.ts";
import { createFakeExecutor } from "../../../support/fake-executor.ts";
import { reservePort } from "../../../support/free-port.ts";
import { cli, cliWith, fakeCli } from "../run-cli.ts";

let dir: string;
/** The node is stopped before it listens here. */
const port = await reservePort();

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "drivers-"));
  fs.mkdirSync(`${dir}/bin`);
  writeDescribedFile(`${dir}/library`, "fake");
  const variables = { RINGBENCH_DRIVERS: `${dir}/out`, XDG_CACHE_HOME: `${dir}/cache` };
  const all = { ...variables, PATH: `${dir}/bin`, CC: "", CARGO_TARGET_DIR: "" };
  for (const [name, value] of Object.entries(all)) vi.stubEnv(name, value);
  for (const name of ["RUSTFLAGS", "CARGO_ENCODED_RUSTFLAGS"]) vi.stubEnv(name, undefined);
});

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  fs.rmSync(dir, { recursive: true });
});

const WRITE_OUTPUT = 'while [ $# -gt 1 ]; do [ "$1" = -o ] && cp "$D/library" "$2"; shift; done';

const WRITE_RUST_LIBRARY = `while [ "$1" != --target-dir ]; do shift; done; mkdir -p "$2/release"
for end in so dylib; do cp "$D/library" "$2/release/libredb_driver.$end"; done`;

/** @param version what the tool prints when asked for it, which does not count as a call */
function fakeTool(name: string, script = WRITE_OUTPUT, version = ""): void {
  const cases = `*version) echo "${version}"; exit;; env) echo $GOTOOLCHAIN; exit;;`;
  const answers = `case $1 in ${cases} esac`;
  const start = `#!/bin/sh\nPATH=/usr/bin:/bin D=${dir}\n${answers}\necho "${name} $*" >>$D/calls`;
  fs.writeFileSync(`${dir}/bin/${name}`, `${start}\n${script}\n`, { mode: 0o755 });
}

const readCalls = () => fs.readFileSync(`${dir}/calls`, "utf8");
const listInstalled = () => fs.readdirSync(`${dir}/out`).sort();

async function getStatus(name: string) {
  const { drivers } = driversSchema.parse(JSON.parse((await cli("drivers", "list", "--json")).out));
  return drivers.find((driver) => driver.name === name);
}

test("without toolchains, the list and the build say what to install", async () => {
  expect((await cli("drivers", "list")).out).toMatch(
    /^pebble .* not built +go is not on the PATH/m,
  );
  const { exit, err } = await cli("drivers", "build");
  expect(exit).toBe(70);
  expect(err).toMatch(/cargo is not on the PATH; install Rust/);
  expect(err).toMatch(/cannot build fjall .*cargo is not on the PATH/);
  expect(err).toContain("ENGINE_UNAVAILABLE");
  expect(err.match(/install a C compiler/g)).toHaveLength(1);
});

test("names may be separated by commas", async () => {
  fakeTool("cc");
  fakeTool("go");
  expect((await cli("drivers", "build", "pebble,lmdb-native")).out).toMatch(/^pebble.*\nlmdb/);
});

test("a missing toolchain is an error only for a driver that is named", async () => {
  fakeTool("cc");
  const all = await cli("drivers", "build");
  expect(all.exit).toBe(0);
  expect(all.out).toMatch(/^lmdb-native .* built +1\.2\.3, from the system's liblmdb$/m);
  expect(all.err).toMatch(/cannot build pebble .*go is not on the PATH; install [^;]* Go$/m);
  expect((await cli("drivers", "build", "pebble", "lmdb-native")).exit).toBe(70);
  expect((await cli("drivers", "build", "peble")).exit).toBe(64);
});

test("a driver is built once, and again when it is outdated", async () => {
  fakeTool("cc");
  fakeTool("go");
  await cli("drivers", "build", "pebble");
  expect((await cli("drivers", "build", "pebble")).err).toContain("pebble: up to date");
  expect(readCalls().match(/^go .*-buildmode=c-shared/gm)).toHaveLength(1);
  const record = `${dir}/out/pebble.build.json`;
  fs.writeFileSync(record, fs.readFileSync(record, "utf8").replace('"sources":"', "$&0"));
  expect(await getStatus("pebble")).toMatchObject({ state: "outdated" });
  await cli("drivers", "build", "pebble");
  expect(await getStatus("pebble")).toMatchObject({ state: "built", version: "1.2.3" });
});

test("a failed build names its cause and its log, and installs nothing", async () => {
  fakeTool("cc");
  fakeTool("cargo", "echo 'error: rustc 1.63 is too old' >&2; echo more >&2; exit 101");
  const { exit, err } = await cli("drivers", "build", "fjall");
  expect(exit).toBe(70);
  expect(err).toContain("cargo failed (error: rustc 1.63 is too old)");
  expect(fs.readFileSync(/its output is in (\S+)/.exec(err)![1]!, "utf8")).toContain("more");
  expect(readCalls()).toContain("--locked");
  expect(listInstalled()).toEqual([]);
});

test("a jar with another checksum is refused, and the system's RocksDB is used", async () => {
  fs.writeFileSync(`${dir}/librocksdb.so.9`, "system");
  fakeTool("cc", `echo "libraries: =/missing:$D"; ${WRITE_OUTPUT}`);
  fakeTool("mvn", "mkdir jar; echo changed >jar/rocksdbjni.jar");
  const { err, out } = await cli("drivers", "build", "rocksdb-native");
  expect(err).toMatch(/does not have the pinned SHA-256|no library for this platform/);
  expect(out).toContain("the system's librocksdb");
  expect(readCalls()).toMatch(/^mvn .*:maven-dependency-plugin:\d[\d.]+:copy /m);
  expect(fs.readFileSync(`${dir}/out/librocksdb.so`, "utf8")).toBe("system");
});

test("a crate with another checksum is not compiled", async () => {
  fakeTool("cc", "exit 1");
  fakeTool("cargo", `echo '{"packages": []}'; echo 'checksum = "00"' >Cargo.lock`);
  const { err } = await cli("drivers", "build", "lmdb-native");
  expect(err).toMatch(/pinned SHA-256.*; nor from the system's liblmdb: .*liblmdb-dev/);
  expect(readCalls()).not.toContain("mdb.c");
});

test("of two concurrent builds, one waits for the other and builds nothing", async () => {
  fakeTool("cc");
  fakeTool("go");
  const both = await Promise.all([0, 1].map(() => cli("drivers", "build", "pebble")));
  expect(both.map(({ exit }) => exit)).toEqual([0, 0]);
  expect(both.map(({ err }) => err).join()).toContain("waiting for another build");
  expect(readCalls().match(/^go /gm)).toHaveLength(1);
});

test("Ctrl-C stops the tool and installs nothing, and the next build works", async () => {
  fakeTool("cc");
  fakeTool("go", `${WRITE_OUTPUT}; touch $D/started; sleep 1000`);
  const running = cli("drivers", "build", "pebble");
  await expect.poll(() => fs.existsSync(`${dir}/started`)).toBe(true);
  process.emit("SIGINT");
  expect((await running).exit).toBe(130);
  expect(listInstalled()).toEqual([]);
  fakeTool("go");
  expect((await cli("drivers", "build", "pebble")).exit).toBe(0);
});

test("a folder that cannot be written is refused before anything is built", async () => {
  fakeTool("cc");
  vi.stubEnv("RINGBENCH_DRIVERS", `${dir}/library/drivers`);
  expect((await cli("drivers", "build")).err).toContain("set RINGBENCH_DRIVERS to a writable");
  expect(fs.existsSync(`${dir}/calls`)).toBe(false);
});

test.each([
  [
    "pebble",
    "go version go1.19.8 linux/amd64",
    "auto",
    /1\.19\.8 is too old.*1\.\d+\.\d+; install/,
  ],
  ["pebble", "go version go1.22.2 linux/amd64", "local", /too old.*set GOTOOLCHAIN=auto/],
  ["redb", "cargo 1.65.0", "", /cargo 1\.65\.0 is too old.*rustup/],
])("%s is not built with %s, and the fix is named", async (name, version, mode, fix) => {
  vi.stubEnv("GOTOOLCHAIN", mode);
  fakeTool("cc");
  fakeTool(version.split(" ")[0]!, WRITE_OUTPUT, version);
  expect((await cli("drivers", "build", name)).err).toMatch(fix);
  expect((await getStatus(name))?.advice).toMatch(fix);
  expect(fs.existsSync(`${dir}/calls`)).toBe(false);
});

test.each([
  ["1.22.2", "auto"],
  ["1.100.0", "local"],
])("Go %s with GOTOOLCHAIN=%s builds", async (version, mode) => {
  vi.stubEnv("GOTOOLCHAIN", mode);
  fakeTool("cc");
  fakeTool("go", WRITE_OUTPUT, `go version go${version} linux/amd64`);
  expect((await cli("drivers", "build", "pebble")).exit).toBe(0);
});

test("a tool that fails in a download because of its age gets the fix too", async () => {
  vi.stubEnv("GOTOOLCHAIN", "auto");
  fakeTool("cc", "exit 1");
  fakeTool("go", "echo 'go: download go1.24.0: no route'; exit 1", "go version go1.22.2");
  fakeTool("cargo", "echo 'error: failed to parse manifest'; exit 101", "cargo 1.65.0");
  const { err } = await cli("drivers", "build", "pebble", "lmdb-native");
  expect(err).toMatch(/no route.*install one from https:/);
  expect(err).toMatch(/parse manifest.*cargo 1\.65\.0 is too old/);
});

test.each([
  "engines/drivers/sources/pebble",
  "engines/drivers/sources/starters/go",
  "bench/addons/rivals/programs/pebble",
])("%s names a release of Go, which an older Go can download", (folder) => {
  expect(fs.readFileSync(`${folder}/go.mod`, "utf8")).toMatch(/^go 1\.\d+\.\d+$/m);
});

test("on macOS, LMDB is searched in Homebrew's folder, and the jar has its library", async () => {
  vi.stubEnv("HOMEBREW_PREFIX", "/brew");
  vi.spyOn(process, "platform", "get").mockReturnValue("darwin");
  fakeTool("cc");
  fakeTool("mvn", "exit 1");
  await cli("drivers", "build", "lmdb-native", "rocksdb-native");
  expect(readCalls()).toMatch(/-I\/brew\/include -L\/brew\/lib -llmdb$/m);
  expect(readCalls()).toMatch(/^mvn .*rocksdbjni:[\d.]+:jar /m);
});

function changeRecord(name: string, change: object): void {
  const file = `${dir}/out/${name}.build.json`;
  fs.writeFileSync(
    file,
    JSON.stringify({ ...JSON.parse(fs.readFileSync(file, "utf8")), ...change }),
  );
}

test("a driver for a processor with more instructions is refused, and built again", async () => {
  fakeTool("cc");
  fakeTool("cargo", WRITE_RUST_LIBRARY);
  await cli("drivers", "build", "redb");
  expect(readCalls()).toMatch(/--target-dir \S+\/processor-\w+ .*target-cpu=native/);
  const { processorFeatures } = JSON.parse(fs.readFileSync(`${dir}/out/redb.build.json`, "utf8"));
  expect(processorFeatures).not.toEqual([]);
  changeRecord("redb", { processorFeatures: processorFeatures.slice(1) });
  expect(await getStatus("redb")).toMatchObject({ state: "built" });
  changeRecord("redb", { processorFeatures: [...processorFeatures, "avx4096"] });
  for (const engine of ["redb", `${dir}/out/redb.so`]) {
    await expect(loadEngine(engine)).rejects.toThrow(/with avx4096, .*ringbench drivers build/);
  }
  await cli("drivers", "build", "redb");
  expect(await getStatus("redb")).toMatchObject({ state: "built" });
});

test("with the user's RUSTFLAGS, a driver is not bound to this processor", async () => {
  vi.stubEnv("RUSTFLAGS", "");
  fakeTool("cc");
  fakeTool("cargo", WRITE_RUST_LIBRARY);
  await cli("drivers", "build", "redb");
  expect(fs.readFileSync(`${dir}/out/redb.build.json`, "utf8")).not.toContain("processorFeatures");
});

test("the version has the revision of the build, and not that of this release", async () => {
  fakeTool("cc");
  fakeTool("go");
  await cli("drivers", "build", "pebble");
  expect((await loadEngine("pebble")).version()).toMatch(/^1\.2\.3, adapter \d+$/);
  changeRecord("pebble", { revision: undefined });
  expect((await loadEngine("pebble")).version()).toBe("1.2.3");
  expect(await getStatus("pebble")).toMatchObject({ state: "outdated" });
});

const listBuilds = () => [...readCalls().matchAll(/^go build -C (\w+)/gm)].map(([, name]) => name);

/** Splits a command line, in which `@` is the test's folder. */
function prepareCommand(line: string): string[] {
  fakeTool("cc");
  fs.writeFileSync(`${dir}/a.yaml`, "engine: [Go]\nworkload: workloada");
  fs.writeFileSync(`${dir}/saved.yaml`, "engines: {engines: [go]}");
  const keyspaces = [{ name: "data", replicas: { dc1: 1 } }];
  const address = `127.0.0.1:${port}`;
  const nodes = [{ id: "a", address }];
  const node = { id: "a", dir: `${dir}/a`, listen: address, engine: "pebble", nodes, keyspaces };
  fs.writeFileSync(`${dir}/node.yaml`, JSON.stringify(node));
  return line.replaceAll("@", dir).split(" ");
}

test("a group is built once, by its first use, and standard output has only the JSON", async () => {
  fakeTool("go");
  const args = prepareCommand("settings GO pebble --json");
  const { exit, out, err } = await cli(...args);
  expect([exit, JSON.parse(out).engines.length]).toEqual([0, 3]);
  expect(err).toMatch(/^ringbench: badger, bbolt and pebble are not built: .*\n.*building from/);
  expect((await cli(...args)).err).toBe("");
  expect(listBuilds()).toEqual(["badger", "bbolt", "pebble"]);
  expect((await cli("drivers", "build", "Go")).err.match(/up to date/g)).toHaveLength(3);
});

test.each([
  "choose --engines go --dir @/data",
  "start --engines go --out @/report",
  "engines --engines go --dir @/data",
  "engines --suite faults --engines go --dir @/data",
  "run @/a.yaml --out @/report",
  "quorum --engine go --target process --out @/report",
  "quorum --calibrate --engine pebble --out @/report",
  "ycsb load --engine Pebble --preset workloada --dir @/data",
  "conform pebble --dir @/data",
  "cluster up --engine pebble --dir @/data",
  "node --config @/node.yaml",
  "gate ab --base @ --head @ -- engines --engines=go,./later.js",
  "gate calibrate -- run --repeat 2 @/a.yaml",
  "gate calibrate -- run @/saved.yaml",
])("%s builds first, and Ctrl-C stops that", async (line) => {
  fakeTool("go", `${WRITE_OUTPUT}; touch $D/started; sleep 1000`);
  const running = fakeCli(...prepareCommand(line));
  await Promise.race([running, vi.waitUntil(() => fs.existsSync(`${dir}/started`), 300_000)]);
  process.emit("SIGINT");
  expect(await running).toMatchObject({
    exit: 130,
    out: "",
    err: expect.stringContaining("the build was stopped"),
  });
  expect([listBuilds(), listInstalled()]).toEqual([["pebble"], []]);
});

test.each([
  ["choose --engines go --dir @/data", "engines: pebble, badger, bbolt"],
  ["choose --engines go --try --dir @/data", "engines: pebble, badger, bbolt"],
  ["start --engines go --out @/report", "engines: pebble, badger, bbolt"],
  ["engines --engines go,memory --dir @/data", "memory, run 1"],
  ["run @/a.yaml --out @/report", "0 runs"],
  ["quorum --engine go --target process --out @/report", "engine bbolt:"],
])("%s --dry-run says what it would build", async (line, planned) => {
  fakeTool("go");
  const { exit, out, err } = await fakeCli(...prepareCommand(`${line} --dry-run`));
  expect(err).toContain("pebble, badger and bbolt are not built: a real run would build them");
  expect(err).not.toContain("skipping");
  expect(out).toContain(planned);
  expect([exit, fs.existsSync(`${dir}/calls`)]).toEqual([0, false]);
});

test.each([
  ["engines --engines go,fjall,redb", 70, /cannot build fjall and redb .*cargo is not on the PATH/],
  ["choose --engines go,sled", 64, /"sled".*bbolt.*go, rust, c.*--language.*own-driver\.md/],
  ["choose --engines pebble,BoltDB", 64, /did you mean "bbolt"/],
  ["choose --engines go --deadline soon", 64, /--deadline/],
  ["engines --engines go --benchmarks nothing", 64, /nothing/],
  ["engines --engines mine=go", 64, /only one engine .*pebble, badger, bbolt$/m],
  ["conform Rust", 64, /only one engine .*fjall, redb, lmdb-native, sqlite-native$/m],
  ["engines --engines native", 64, /no driver is built/],
])("%s is refused before anything is built", async (line, code, message) => {
  fakeTool("go");
  const { exit, err } = await fakeCli(...prepareCommand(`${line} --dir @/data`));
  expect(err).toMatch(message);
  expect([exit, fs.existsSync(`${dir}/calls`)]).toEqual([code, false]);
});

test("the time of a build does not count towards the deadline", async () => {
  fakeTool("go", `${WRITE_OUTPUT}; touch $D/built`);
  const { executeTrial, clock } = createFakeExecutor();
  const now = () => clock.now() + (fs.existsSync(`${dir}/built`) ? 3600e9 : 0);
  const line = "choose --engines pebble,memory,lsm --data 1MB --deadline 10min --dir @/data";
  const { out } = await cliWith(
    { executeTrial, clock: { ...clock, now } },
    ...prepareCommand(line),
  );
  expect(listBuilds()).toEqual(["pebble"]);
  expect(out).toMatch(/^memory /m);
});

test("the library's plan builds nothing, and an aborted build gives a partial result", async () => {
  fakeTool("cc");
  fakeTool("go");
  const spec = { engine: "go", workload: "workloada" };
  const options = { dir: `${dir}/data` };
  expect((await plan(spec, options)).runs).toEqual([]);
  expect(fs.existsSync(`${dir}/calls`)).toBe(false);
  const abortInBuild = () => {
    const controller = new AbortController();
    const onEvent = (event: { type: string; message?: string }) => {
      if (event.message?.includes("building from")) controller.abort();
    };
    return { ...options, signal: controller.signal, onEvent };
  };
  expect(await run(spec, abortInBuild())).toMatchObject({ partial: true, rows: [] });
  expect((await choose({ engines: "go" }, abortInBuild())).result.partial).toBe(true);
  expect(listInstalled()).toEqual([]);
});
