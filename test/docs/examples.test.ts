// Checks that the examples in README.md and docs/ work, and that they leave the Git checkout clean.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { cli } from "../bench/cli/run-cli.ts";
import { clusterUp, stopAllClusters } from "../support/cluster.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const read = (name: string) => fs.readFileSync(path.join(ROOT, name), "utf8");
const pages = ["README.md", "docs/start.md", "docs/extend/own-engine.md", "docs/extend/level.md"]
  .map(read)
  .join("\n");

test("the output folders of the examples are in .gitignore", () => {
  const commands = pages
    .split("\n")
    .filter((line) => /^(?: {4}|\|)/.test(line))
    .join("\n");
  const folders = [...commands.matchAll(/--(?:dir|out) ([^\s`]+)/g)].map(([, dir]) => dir!);
  expect(folders).toContain("results/first");
  const rules = read(".gitignore").split("\n");
  for (const each of folders) expect(rules).toContain(`${each.split("/")[0]}/`);
});

test("the first ycsb examples need no workload file, and all use one engine", async () => {
  for (const phase of [["load"], ["run"], []]) {
    const { out } = await cli("ycsb", ...phase, "--help", "--all");
    const examples = out.split("Examples:\n")[1]!.split("\n\n")[0]!.replaceAll("\\\n", " ");
    const lines = examples.split("\n").filter((line) => {
      return line.includes("$ ringbench ycsb") && !/--(cluster|store)/.test(line);
    });
    expect(lines.length).toBeGreaterThan(2);
    expect(new Set(lines.map((line) => /--engine (\S+)/.exec(line)![1]))).toHaveLength(1);
    for (const line of lines.slice(0, 3)) expect(line).toMatch(/--preset workload[a-f]/);
    expect(out).toContain("ship with YCSB");
  }
});

test("the program in docs/extend/level.md reads the statistics of each own engine", async () => {
  // The first program on the page, which runs below with each built-in engine.
  const [, code] = /```ts\n([\s\S]*?)```/.exec(read("docs/extend/level.md")) ?? [];
  const level = JSON.stringify(new URL("../../engines/level/level.ts", import.meta.url).href);
  for (const engine of ["hashlog", "lsm", "memory"]) {
    const dir = fs.mkdtempSync(path.join(process.env.TMPDIR ?? "/tmp", "ringbench-docs-"));
    try {
      const text = code!.replace('"ringbench/level"', level).replace('"hashlog"', `"${engine}"`);
      fs.writeFileSync(path.join(dir, "fruit.ts"), text);
      const { stdout, stderr } = spawnSync(process.execPath, ["fruit.ts"], {
        cwd: dir,
        encoding: "utf8",
      });
      expect(stdout.trimEnd().split("\n").at(-1) || stderr).toBe(`${engine} true`);
    } finally {
      fs.rmSync(dir, { recursive: true });
    }
  }
});

/** Runs a program from the docs in a temp directory, importing ringbench from the sources. */
function runProgram(code: string, env: NodeJS.ProcessEnv = {}): string {
  const toQuotedUrl = (file: string) =>
    JSON.stringify(new URL(`../../${file}`, import.meta.url).href);
  const text = code
    .replaceAll('"ringbench"', toQuotedUrl("engines/public.ts"))
    .replaceAll('"ringbench/cluster"', toQuotedUrl("bench/stores/cluster-public.ts"))
    .replaceAll('"ringbench/conformance"', toQuotedUrl("engines/conformance/suite.ts"))
    .replaceAll('"ringbench/random"', toQuotedUrl("workloads/random.ts"));
  const dir = fs.mkdtempSync(path.join(process.env.TMPDIR ?? "/tmp", "ringbench-docs-"));
  try {
    // The null engine is used because the conformance suite runs fastest on it.
    const engine = `export { nullModule as engine } from ${toQuotedUrl("engines/null/null.ts")};\n`;
    fs.writeFileSync(path.join(dir, "mine.ts"), engine);
    fs.writeFileSync(path.join(dir, "program.ts"), text);
    const { stdout, stderr } = spawnSync(process.execPath, ["program.ts"], {
      cwd: dir,
      encoding: "utf8",
      env: { ...process.env, ...env },
    });
    return stdout || stderr;
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
}

const listPrograms = (page: string) => {
  return [...read(page).matchAll(/```ts\n([\s\S]*?)```/g)].map(([, code]) => code!);
};

test("the programs in docs/extend/programs.md query a cluster and embed one", async () => {
  const [client, nodes] = listPrograms("docs/extend/programs.md");
  const dir = fs.mkdtempSync(path.join(process.env.TMPDIR ?? "/tmp", "ringbench-docs-"));
  try {
    const { address, exit, err } = await clusterUp(dir, "--nodes", "1");
    expect(exit, err).toBeUndefined();
    expect(runProgram(client!, { RINGBENCH_CLUSTER: address })).toBe("[ 'hello' ]\n");
    expect(runProgram(nodes!)).toBe("1\n");
  } finally {
    await stopAllClusters();
    fs.rmSync(dir, { recursive: true });
  }
});

test("the program in docs/reference/engines.md writes in one thread and reads in another", () => {
  const [code] = listPrograms("docs/reference/engines.md");
  expect(runProgram(code!)).toBe("hello\n");
});

test("the program in docs/extend/own-engine.md runs the conformance suite", () => {
  const [code] = listPrograms("docs/extend/own-engine.md");
  expect(runProgram(code!)).toMatch(/^errors: .*\n[\s\S]*\n0 \[\]\n$/);
});

test("the program in docs/cluster/ring.md plans a ring and finds the replicas of a key", () => {
  const [code] = listPrograms("docs/cluster/ring.md");
  expect(runProgram(code!)).toMatch(/^2 16 0\n\[ 'n\d', 'n\d' \] \[\]\n$/);
});
