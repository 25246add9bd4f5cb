// Tests that every output of claims names the runs that were planned and not measured, and that
// claims can name the user's engines.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import { writeEngineVariant } from "../../../support/changed-engine.ts";
import { createFakeExecutor, type FakeOptions } from "../../../support/fake-executor.ts";
import { newDir } from "../../cli/new-dir.ts";
import { withOneDataSet } from "../../cli/one-data-set.ts";
import { cli, cliWith } from "../../cli/run-cli.ts";

const WORKLOAD = "workload: {name: workloadc, records: 20, operations: 50}";
const STUDY = `repeat: 4\nengine: [memory, hashlog]\n${WORKLOAD}`;
const CLAIM = "claims: [memory errors = 0]";

function createStudy() {
  const dir = newDir();
  const file = path.join(dir, "study.yaml");
  const out = path.join(dir, "out");
  const run = (text: string, args: readonly string[] = ["--out", out], options?: FakeOptions) => {
    fs.writeFileSync(file, text);
    return cliWith(withOneDataSet(createFakeExecutor(options)), "run", file, ...args);
  };
  const read = (name: string) => fs.readFileSync(path.join(out, name), "utf8");
  const expectEverywhere = (terminal: string, text: string) => {
    const section = /<section id="claims">.*?<\/section>/s.exec(read("report.html"))![0];
    for (const output of [terminal, read("claims.md"), section]) {
      expect(output).toMatch(new RegExp(`Not checked: [^\\n]*${text}`));
    }
    expect(read("claims.xml")).toMatch(new RegExp(`<skipped message="[^"]*${text}`));
  };
  return { dir, file, out, run, read, expectEverywhere };
}

describe("every output of claims names", () => {
  test("a missing shard, until it is merged", async () => {
    const { dir, out, run, read, expectEverywhere } = createStudy();
    const text = `${STUDY}\n${CLAIM}`;
    const shards = ["1", "2"].map((name) => path.join(dir, name));
    await run(text, ["--shard", "1/2", "--out", shards[0]!]);
    const half = await run(text, ["--merge", shards[0]!, "--out", out]);
    expectEverywhere(half.out, "2 of 4 blocks");
    expect(read("claims.xml")).not.toContain("<system-out>");
    expect(read("report.html")).not.toContain("The claim holds.");
    await run(text, ["--shard", "2/2", "--out", shards[1]!]);
    await run(text, ["--merge", ...shards, "--out", out]);
    expect(read("claims.xml")).toContain('tests="1" failures="0" skipped="0"');
  });

  test("an interrupt, which `report --claims` does not pass", async () => {
    const { file, out, run, read, expectEverywhere } = createStudy();
    await run(`${STUDY}\n${CLAIM}`);
    const result = JSON.parse(read("result.json"));
    const interrupted = { ...result, partial: true, rows: result.rows.slice(0, 2) };
    fs.writeFileSync(path.join(out, "result.json"), JSON.stringify(interrupted));
    const reported = await cli("report", out, "--claims", file);
    expect(reported.exit).toBe(2);
    expectEverywhere(reported.out, "stopped early");
  });

  test("failed runs", async () => {
    const { run, expectEverywhere } = createStudy();
    const onRun: FakeOptions["onRun"] = ({ engine }) => {
      if (engine === "hashlog") throw new Error("no luck");
    };
    const { out } = await run(`${STUDY}\n${CLAIM}`, undefined, { onRun });
    expectEverywhere(out, "4 runs failed");
  });

  test("skipped engines and settings", async () => {
    const { file, out, run, read, expectEverywhere } = createStudy();
    await run(`${STUDY}\n${CLAIM}`);
    const result = JSON.parse(read("result.json"));
    result.skipped = [{ engine: "rocksdb", reason: "not installed" }];
    result.config.leftOut = ["hashlog cannot scan"];
    fs.writeFileSync(path.join(out, "result.json"), JSON.stringify(result));
    const reported = await cli("report", out, "--claims", file);
    expectEverywhere(reported.out, "rocksdb was skipped");
    expectEverywhere(reported.out, "hashlog cannot scan");
  });
});

describe("the verdicts of an earlier run in the folder", () => {
  const listClaimFiles = (out: string) => fs.readdirSync(out).filter((f) => /^claims/.test(f));

  test("are gone while the next one measures, since it may be killed", async () => {
    const { out, run } = createStudy();
    await run(`${STUDY}\n${CLAIM}`);
    const seen: string[][] = [];
    const onRun = () => void seen.push(listClaimFiles(out));
    await run(`${STUDY.replace("4", "5")}\n${CLAIM}`, undefined, { onRun });
    expect(seen).toEqual([[], []]);
  });

  test.each([
    ["an experiment with other settings", `${STUDY.replace("20", "30")}\n${CLAIM}`, []],
    ["an invalid file", "engine: [", []],
    ["a merge without its shard", `${STUDY}\n${CLAIM}`, ["--merge", "missing"]],
  ])("are gone after the refusal of %s, but not after a dry run", async (_, text, args) => {
    const { out, run, read } = createStudy();
    await run(`${STUDY}\n${CLAIM}`);
    const result = read("result.json");
    await run(text, [...args, "--out", out, "--dry-run"]);
    expect(listClaimFiles(out)).toHaveLength(2);
    expect((await run(text, [...args, "--out", out])).exit).toBe(64);
    expect([listClaimFiles(out), read("result.json")]).toEqual([[], result]);
  });

  test("stay if their own result is the input of a refused run", async () => {
    const { out, run } = createStudy();
    await run(`${STUDY}\n${CLAIM}`);
    for (const input of [out, path.join(out, "result.json")]) {
      expect((await cli("run", input, "--out", out)).exit).toBe(64);
    }
    expect(listClaimFiles(out)).toHaveLength(2);
  });

  test("are removed by a report without claims, which keeps the user's own files", async () => {
    const { dir, out, run, read } = createStudy();
    const other = path.join(dir, "other");
    const first = path.join(dir, "first");
    await run(`${STUDY}\n${CLAIM}`, ["--out", first]);
    await cli("report", first, "--out", out);
    expect(listClaimFiles(out)).toEqual(["claims.md", "claims.xml"]);
    await run(STUDY, ["--out", other]);
    fs.writeFileSync(path.join(out, "claims.xml"), "<testsuites/>");
    await cli("report", other, "--out", out);
    expect([listClaimFiles(out), read("claims.xml")]).toEqual([["claims.xml"], "<testsuites/>"]);
  });
});

describe("a claim names an engine file", () => {
  function writeEngines(dir: string, secondName = "slow") {
    const relative = (file: string) => `./${path.relative("", file)}`;
    return [
      relative(writeEngineVariant(dir, "a", '{ name: "fast" }')),
      relative(writeEngineVariant(dir, "b", `{ name: "${secondName}" }`)),
    ] as const;
  }
  const opsPerSec: FakeOptions["opsPerSec"] = ({ engine, repeat }) =>
    (engine.endsWith("a.mjs") ? 2000 : 1000) + repeat;

  test("by the name in its module or by its path, also in `report --claims`", async () => {
    const { dir, file, out, run } = createStudy();
    const [a, b] = writeEngines(dir);
    const claims = [
      "fast opsPerSec > 1.5x slow",
      `${a} opsPerSec > ${b}`,
      `engine=slow opsPerSec < ${a.slice(2)}`,
      "fast opsPerSec is highest over engine",
    ];
    const text = `repeat: 4\nengine: [${a}, ${b}]\n${WORKLOAD}\nclaims: ${JSON.stringify(claims)}`;
    const outcome = await run(text, undefined, { opsPerSec });
    expect(outcome.out, outcome.err).toContain("4 of 4 claims hold");
    expect((await cli("report", out, "--claims", file)).out).toContain("4 of 4 claims hold");
  });

  test.each(["engine", "process"])(
    "in both ways if it is the only engine, on %s",
    async (target) => {
      const { dir, run } = createStudy();
      const [a] = writeEngines(dir);
      const claims = `claims: [fast errors = 0, ${a} errors = 0]`;
      const outcome = await run(`target: ${target}\nengine: ${a}\n${WORKLOAD}\n${claims}`);
      expect(outcome.out, outcome.err).toContain("2 of 2 claims hold");
    },
  );

  test("only by its path if two modules have one name", async () => {
    const { dir, run } = createStudy();
    const [a, b] = writeEngines(dir, "fast");
    const { exit, err } = await run(`engine: [${a}, ${b}]\n${WORKLOAD}\nclaims: [fast errors = 0]`);
    expect([exit, err]).toEqual([64, expect.stringContaining(`ambiguous; use ${a} or ${b}`)]);
  });
});
