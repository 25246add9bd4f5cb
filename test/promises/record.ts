// Records what a release promises to keep compatible. `npm run -s promises:record` uses the code of
// the checkout to write two files:
//
// - surface.json: the commands, JSON fields and exports that programs depend on.
// - releases/COMMIT.tar.gz: a sample of every kind of folder and file that ringbench reads back.

import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { engineNames } from "../../engines/registry.ts";
import { runProgram } from "../support/run-program.ts";
import { readExportSurface } from "./exports.ts";
import { startProgram } from "./program.ts";
import { readCommandSurface, readDocumentSurface } from "./surface.ts";

const WRITER = fileURLToPath(new URL("./write-store.ts", import.meta.url));
const FIRST_PORT = "7611";
/** Files that ringbench never reads back: HTML pages, tables and informational logs. */
const NEVER_READ = /\.(?:html|csv|hgrm)$|(?:choose|quorum)\/histograms\/|\/(?:log|LOG)$/;

const tempDir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-record-"));

/** @param command the arguments, as an array or as one string that is split at spaces. */
function run(
  command: string | readonly string[],
  allowedExitCodes: readonly number[] = [0],
): string {
  const { exit, out, err } = runProgram(
    tempDir,
    ...(typeof command === "string" ? command.split(" ") : command),
  );
  if (!allowedExitCodes.includes(exit!)) throw new Error(`${command}: exit ${exit}\n${err}`);
  return out;
}

function writeStores(): void {
  const store = (name: string) => path.join(tempDir, "stores", name);
  fs.mkdirSync(store(""));
  for (const name of engineNames().filter((each) => each !== "null")) {
    for (const [dir, ...end] of [[name], [`${name}-killed`, "killed"]]) {
      const { status, signal } = spawnSync(process.execPath, [WRITER, name, store(dir!), ...end], {
        stdio: "inherit",
      });
      if (status !== 0 && signal !== "SIGKILL") throw new Error(`${name}: exit ${status}`);
    }
  }
  run("repair stores/lsm-killed --out stores/lsm-repaired");
  const records = "-p recordcount=50 -p fieldlength=10";
  run(`ycsb load --preset workloada ${records} --engine hashlog --nodes 3 --dir ycsb`);
}

async function writeNodes(): Promise<void> {
  const nodes = await startProgram(
    tempDir,
    "cluster",
    "up",
    "--dir",
    "nodes",
    "--port",
    FIRST_PORT,
  );
  const clusterArgs = ["--cluster", `127.0.0.1:${FIRST_PORT}`];
  for (let i = 1; i <= 8; i++) run(["put", `user${i}`, `value ${i}`, ...clusterArgs]);
  await nodes.end();
}

function keepLines(file: string, count: number): void {
  const lines = fs.readFileSync(file, "utf8").split("\n");
  fs.writeFileSync(file, `${lines.slice(0, count).join("\n")}\n`);
}

const EXPERIMENT = `title: Kept by a release
seed: 3
target: [engine, sim]
engine: [memory, hashlog]
cluster: {nodes: {eu: 3, us: 3}, wan: 10ms}
consistency: [ONE, QUORUM]
workload: {name: workloada, records: 200, operations: 400}
load: {clients: 4}
`;

function writeResults(): void {
  const file = (name: string) => path.join(tempDir, "results", name);
  fs.mkdirSync(file(""));
  const small = "--engines memory,hashlog --records 500 --repeat 2";
  run(`engines ${small} --benchmarks fillseq,readrandom --out results/first`);
  run("gate history --db results/runs.sqlite --add results/first", [0, 2]);
  fs.writeFileSync(file("baseline.json"), run("gate baseline results/first"));
  run("engines --suite faults --engines memory --time 2s --out results/faults", [0, 1, 2]);
  const requirements = "--data 1MB --seconds 1 --engines memory --durability sync";
  run(`choose ${requirements} --save results/choose.yaml --out results/choose`);
  run("quorum --operations 200 --records 64 --out results/quorum");
  run("sim --scenario register --seed 7 --histories results/histories");
  keepLines(file("histories/history-7.jsonl"), 400);
  fs.writeFileSync(file("experiment.yaml"), EXPERIMENT);
  run("run results/experiment.yaml --out results/experiment");
  // Simulate an interruption after 4 of the 6 runs: keep the journal's header and four lines.
  const journal = fs.readFileSync(file("experiment/runs.jsonl"));
  fs.rmSync(file("experiment"), { recursive: true });
  fs.mkdirSync(file("experiment"));
  fs.writeFileSync(file("experiment/runs.jsonl"), journal);
  keepLines(file("experiment/runs.jsonl"), 5);
}

try {
  const commit = execFileSync("git", ["rev-parse", "--short=7", "HEAD"], { encoding: "utf8" });
  const target = path.join(import.meta.dirname, "releases", commit.trim());
  writeStores();
  await writeNodes();
  writeResults();
  for (const name of fs.readdirSync(tempDir, { recursive: true, encoding: "utf8" })) {
    if (NEVER_READ.test(name)) fs.rmSync(path.join(tempDir, name));
  }
  const archive = ["--owner=0", "--group=0", "--mtime=@0", "-czf", `${target}.tar.gz`];
  execFileSync("tar", [
    "--sort=name",
    ...archive,
    "-C",
    tempDir,
    ...fs.readdirSync(tempDir).sort(),
  ]);
  const commands = await readCommandSurface();
  const surface = {
    commands,
    exports: await readExportSurface(),
    documents: await readDocumentSurface(),
  };
  const surfaceFile = path.join(import.meta.dirname, "surface.json");
  fs.writeFileSync(surfaceFile, JSON.stringify(surface));
  execFileSync("npx", ["biome", "format", "--write", surfaceFile]);
} finally {
  fs.rmSync(tempDir, { recursive: true, force: true });
}
