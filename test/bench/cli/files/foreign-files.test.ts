// Goal: a file that only resembles an output of ringbench is kept, and our own is still replaced.

import { generateKeyPairSync } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import {
  addNodes,
  createClusterFolder,
  writeNodes,
} from "../../../../bench/stores/cluster/process-cluster.ts";
import { newDir } from "../new-dir.ts";
import { fakeCli } from "../run-cli.ts";

const GO_OUTPUT = "BenchmarkGet-8\t1000\t500 ns/op\n".repeat(6);
const COMPARE = "gate compare go.out go.out";
const ENGINES = "engines --engines memory --records 100 --repeat 1 --benchmarks";
const WORKLOAD = "export const workload = { steps: { a: { run() {} } } }; // PRIVATE_MARK\n";
const home = process.cwd();

beforeEach(() => {
  process.chdir(newDir());
  write("go.out", GO_OUTPUT);
});

afterEach(() => {
  process.chdir(home);
  vi.unstubAllEnvs();
});

const read = (file: string) => fs.readFileSync(file, "utf8");

function write(file: string, text: string): void {
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, text);
}

async function succeed(line: string): Promise<string> {
  const { exit, err } = await fakeCli(...line.split(" "));
  expect(exit, `${line}: ${err}`).toBeLessThanOrEqual(2);
  return err;
}

function readFiles(): string[][] {
  const names = fs.readdirSync(".", { recursive: true, encoding: "utf8" }).sort();
  return names.map((name) => [name, fs.lstatSync(name).isFile() ? read(name) : ""]);
}

/** Expects that the command creates or changes no file. */
async function expectRefusal(line: string, message: string): Promise<void> {
  const before = readFiles();
  const { exit, err } = await fakeCli(...line.split(" "));
  expect(exit, `${line}: ${err}`).toBeGreaterThanOrEqual(64);
  expect(err).toContain(message);
  expect(readFiles()).toEqual(before);
}

test.each(["ca-key.pem", "n1-key.pem"])("certs keeps a %s of another program", async (name) => {
  const pairs = [
    generateKeyPairSync("ed25519"),
    generateKeyPairSync("ec", { namedCurve: "P-256" }),
  ];
  for (const { privateKey } of pairs) {
    write(`certs/${name}`, privateKey.export({ type: "pkcs8", format: "pem" }).toString());
    await expectRefusal("certs node n1 --hosts localhost", name);
  }
});

test("certs replaces its own key once the certificate is removed", async () => {
  await succeed("certs node n1 --hosts localhost");
  const key = read("certs/n1-key.pem");
  for (const name of ["ca.pem", "n1.pem"]) fs.rmSync(`certs/${name}`);
  await succeed("certs node n1 --hosts localhost");
  expect(read("certs/n1-key.pem")).not.toBe(key);
});

test.each([
  ["Makefile", "### Build\n\nall:\n\tgo test\n"],
  ["Dockerfile", "# The image\nFROM node\nRUN npm ci\n"],
  ["LICENSE", "Permission is granted to all.\n"],
  ["go.mod", "module x\n"],
  ["list.yaml", "# Engines\n- lsm\n"],
  [".gitignore", "# Nothing yet\n"],
  ["workloada", "# Workload A\nrecordcount=10\n"],
  [".git/config", "[core]\n\tbare = false\n"],
  ["requirements.txt", "# What we need\nflask  # the web framework\nnumpy >= 2\n"],
  ["CMakeLists.txt", "project(store)\nadd_executable(store main.c)\n"],
  ["trace.txt", "get alice\nset bob\n"],
  ["db_bench.txt", "fillseq      :       2.345 micros/op 426439 ops/sec;   47.2 MB/s\n"],
  ["go.log", "We ran this.\nIt was slow.\nBenchmarkGet-8\t1000\t500 ns/op\n"],
])("--summary does not append to %s", async (file, text) => {
  write(file, text);
  await expectRefusal(`${COMPARE} --summary ${file}`, "is not Markdown");
  fs.symlinkSync(file, "link.md");
  await expectRefusal(`${COMPARE} --summary link.md`, "is not Markdown");
});

test.each([
  ["README.md", "a=1\n"],
  ["summary", "# Results\n\nAll tests\nhave passed.\n\n- one\n\n| a |\n|---|\n\n```\na=1\n```\n"],
  ["notes.txt", "Results of the nightly job\n"],
  ["job.log", "12:00:01 build started\n12:00:09 build finished\nok\n"],
  ["comment.txt", "<!-- benchmark-comment -->\n"],
  ["comment", "<!-- benchmark-comment -->\n## Results\n"],
  ["any.name", ""],
  ["step_summary_1", "<b>passed</b>\n"],
])("--summary appends to %s, repeatedly", async (file, text) => {
  vi.stubEnv("GITHUB_STEP_SUMMARY", path.resolve("step_summary_1"));
  write(file, text);
  for (const _ of [1, 2]) await succeed(`${COMPARE} --summary ${file}`);
  expect(read(file).startsWith(text)).toBe(true);
  expect(read(file).match(/^### /gm)).toHaveLength(2);
});

test.each([
  [`${COMPARE} --junit`, '<testsuites><testsuite name="pytest"/></testsuites>'],
  [`${COMPARE} --junit`, '<testsuites><testsuite name="ringbench claims"/></testsuites>'],
  [`${COMPARE} --junit`, '<testsuites><testsuite name="ringbench gate"/><testsuite name="go"/>'],
  [`${COMPARE} --bencher-json`, '{"scripts":{},"name":"mine"}'],
  [`${COMPARE} --bencher-json`, '{"get":{"latency":{"value":120}}}'],
  [`${COMPARE} --action-json`, '[{"name":"get","unit":"ns","value":120}]'],
  ["gate history --add go.out --commit a --db", "1"],
])("%s keeps a file with %s", async (line, text) => {
  write("mine", text);
  await expectRefusal(`${line} mine`, "it exists, and is not");
});

test("the refusal of a missing directory suggests creating it", async () => {
  await expectRefusal(`${COMPARE} --junit out/x.xml`, "or create that directory");
});

test("report replaces its own copy of a result, but no measurement", async () => {
  for (const name of ["a", "b", "c"]) await succeed(`${ENGINES} fillseq --out ${name}`);
  await expectRefusal("report a --out b", "the only copy");
  fs.cpSync("b", "backup", { recursive: true });
  await succeed("report backup --out b");
  await expectRefusal("report a --out b", "the only copy");
  fs.renameSync("b", "moved");
  await expectRefusal("report a --out moved", "the only copy");
  await succeed("report c --out page");
  fs.rmSync("c", { recursive: true });
  await succeed("report a --out page");
  expect(read("page/result.json")).toBe(read("a/result.json"));
});

test("a new node takes no folder that has files", async () => {
  write("c/n2/node.yaml", "id: mine\n");
  const store = { engine: "memory", cacheBytes: 0, keyspaces: [], replicaCalls: "stream" as const };
  const layout = { ...store, cluster: "c", nodes: { dc1: 2 }, port: 7101, delayMs: 0 };
  await expect(createClusterFolder("c", layout)).rejects.toThrow("c/n2 is not empty");
  expect(fs.readdirSync("c")).toEqual(["n2"]);
  writeNodes("c", [{ id: "n1", address: "127.0.0.1:7101", dc: "dc1" }]);
  const before = readFiles();
  await expect(addNodes("c", 1, { dc: "dc1", racks: [] }, {})).rejects.toThrow("is not empty");
  expect(readFiles()).toEqual(before);
});

test("a rerun keeps the user's files and edits in its copy of the code", async () => {
  write("mine.ts", WORKLOAD);
  await succeed(`${ENGINES} ./mine.ts --with-code --out a`);
  const rerun = "run a/result.json --allow-code --dry-run --out b";
  await succeed(rerun);
  const dir = path.join("b/code", fs.readdirSync("b/code")[0]!);
  write(`${dir}/notes.txt`, "mine");
  await succeed(rerun);
  expect(read(`${dir}/notes.txt`)).toBe("mine");
  fs.appendFileSync(`${dir}/mine.ts`, "// my fix\n");
  await expectRefusal(rerun, "differs from the code");
  fs.rmSync(dir, { recursive: true });
  fs.mkdirSync("elsewhere");
  fs.symlinkSync(path.resolve("elsewhere"), dir);
  await expectRefusal(rerun, "is a symbolic link");
});

test("a saved repeat does not take the code of its original to a site", async () => {
  write("mine.ts", WORKLOAD);
  await succeed(`${ENGINES} ./mine.ts --with-code --out a`);
  await succeed("run a/result.json --allow-code --dry-run --out b --save saved.yaml");
  await succeed("run saved.yaml --out c");
  expect(await succeed("publish c --to site")).toContain("the site omits the code");
});

test("publish writes nothing to a folder whose data it cannot read", async () => {
  await succeed(`${ENGINES} fillseq --out a`);
  for (const name of ["mine.json", "mine.notice.json"]) {
    write(`${name}-site/data/${name}`, '{"a":1}');
    await expectRefusal(`publish a --to ${name}-site`, `data/${name}`);
  }
});

test("a resumed experiment keeps its code, and publish says how to add it to a site", async () => {
  write("mine.ts", WORKLOAD);
  write("study.yaml", "engine: memory\nrepeat: 1\nworkload: { name: ./mine.ts, records: 50 }\n");
  await succeed("run study.yaml --out z");
  await expectRefusal("publish z --to site --with-code", "nothing was published");
  await succeed("publish z --to site");
  await succeed("run study.yaml --out z --with-code");
  await succeed("run study.yaml --out z");
  expect(read("z/result.json")).toContain("PRIVATE_MARK");
  const advice = await succeed("publish z --to site --with-code");
  fs.rmSync(/to add it, delete (\S+),/.exec(advice)![1]!);
  expect(await succeed("publish z --to site --with-code")).toContain("the site shows the code");
  // Code of an early release must not become public by being embedded again.
  const { modules, environment, ...rest } = JSON.parse(read("z/result.json"));
  const early = { modules: [{ ...modules[0], isPublic: undefined }] };
  const origin = { environment: { ...environment, gitCommit: "6619346e" } };
  write("z/result.json", JSON.stringify({ ...rest, ...early, ...origin }));
  expect(await succeed("run study.yaml --out z")).toContain("add --with-code");
  expect(read("z/result.json")).not.toContain("PRIVATE_MARK");
});
