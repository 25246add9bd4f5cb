// Backward compatibility: data written by each release must open intact, and programs written for
// it must still run. Every folder and file in a release's archive (see record.ts) has a check here.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { hashCostProfile, loadCostProfile } from "../../bench/costs/profile.ts";
import { captureEnvironment } from "../../bench/doctor/environment.ts";
import { openEngine } from "../../engines/public.ts";
import type { Row } from "../../reports/model/result.ts";
import { cli } from "../bench/cli/run-cli.ts";
import { testWithEngine } from "../skips/engine-test.ts";
import { reservePort } from "../support/free-port.ts";
import { startProgram } from "./program.ts";
import { getExpectedRecords } from "./records.ts";
import { listArchiveEntries, RELEASES, unpackRelease } from "./releases.ts";

const WRITER = fileURLToPath(new URL("./write-store.ts", import.meta.url));

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-promises-"));
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));

/** Checks every record with `get`, and the set of keys with a scan. */
async function expectIntact(name: string, dir: string): Promise<void> {
  const engine = await openEngine(name, { dir, errorIfMissing: true });
  const decoder = new TextDecoder();
  for (const [key, value] of getExpectedRecords()) {
    const found = await engine.get(new TextEncoder().encode(key));
    expect(found && decoder.decode(found)).toBe(value);
  }
  const keys: string[] = [];
  const cursor = engine.scan();
  for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
    for (let i = 0; i < chunk.count; i++) keys.push(decoder.decode(chunk.key(i)));
  }
  await cursor.close();
  const live = [...getExpectedRecords()].filter(([, value]) => value !== undefined);
  expect(keys).toEqual(live.map(([key]) => key).sort());
  await engine.close();
}

async function expectReport(dir: string): Promise<string> {
  const out = `${dir}-again`;
  expect(await cli("report", dir, "--out", out)).toMatchObject({ exit: 0 });
  const readRows = (folder: string) =>
    JSON.parse(fs.readFileSync(path.join(folder, "result.json"), "utf8")).rows;
  expect(readRows(out)).toHaveLength(readRows(dir).length);
  return fs.readFileSync(path.join(out, "report.html"), "utf8");
}

/** The check for each entry of an archive, by path. Stores are checked separately. */
const CHECKS: Record<string, readonly [what: string, check: (file: string) => Promise<void>]> = {
  "results/first": [
    "a result can be rendered as a report and compared by the regression gate",
    async (dir) => {
      const page = await expectReport(dir);
      const top = page.slice(page.indexOf('id="verdict"'), page.indexOf("<section"));
      expect(top).toMatch(
        /^id="verdict"><p class="answer">\w+ was ahead .*, but 2 runs are too few .*: no verdict/,
      );
      expect(top).toMatch(/fillseq[\s\S]*<table[\s\S]*hashlog[\s\S]*<\/table>/);
      const gate = await cli("gate", "compare", dir, dir, "--json");
      expect(JSON.parse(gate.out)).toMatchObject({ verdict: "insufficient" });
    },
  ],
  "results/baseline.json": [
    "a baseline can be compared with its result",
    async (file) => {
      const result = path.join(path.dirname(file), "first");
      const gate = await cli("gate", "compare", file, result, "--json");
      expect(JSON.parse(gate.out)).toMatchObject({ verdict: "insufficient" });
    },
  ],
  "results/runs.sqlite": [
    "a result can be added to the history database",
    async (file) => {
      const result = path.join(path.dirname(file), "first");
      const added = await cli("gate", "history", "--db", file, "--add", result);
      expect(added).toMatchObject({ exit: 0 });
    },
  ],
  "results/choose": [
    "the report of the `choose` command shows its stored recommendation",
    async (dir) => {
      const { choices } = JSON.parse(fs.readFileSync(path.join(dir, "result.json"), "utf8"));
      // `choices` has one recommendation per workload, here the workload "mix".
      const { answer, leaders } = choices.mix;
      const { engines, text } = answer;
      expect(engines).toEqual(["memory"]);
      // The page words the doubt anew, as a note.
      const [recommendation] = text.split(". ");
      const page = await expectReport(dir);
      expect(page).toContain(recommendation);
      // Later releases store it as an empty list of leaders, instead of a sentence.
      const isUnconfirmed = text.includes("adds a sustained run") || leaders?.length === 0;
      expect(page.includes("adds a sustained run")).toBe(isUnconfirmed);
    },
  ],
  "results/choose.yaml": [
    "a saved `choose` file is accepted",
    async (file) => {
      // The data size exceeds any disk, so the file is parsed but nothing is measured.
      const { err } = await cli("choose", file, "--data", "900TB", "--dir", `${file}-data`);
      expect(err).toContain("one engine needs");
    },
  ],
  "results/quorum": [
    "a result of `quorum` can be rendered as a report",
    async (dir) => void (await expectReport(dir)),
  ],
  "results/faults": [
    "a result of the fault suite can be rendered as a report",
    async (dir) => expect(await cli("report", dir)).toMatchObject({ exit: 0 }),
  ],
  "results/histories": [
    "operation histories can be checked",
    async (dir) => {
      const files = fs.readdirSync(dir).map((name) => path.join(dir, name));
      const model = ["--model", "register", "--format", "jsonl"];
      expect(await cli("check-history", ...files, ...model)).toMatchObject({ exit: 0 });
    },
  ],
  "results/experiment": [
    "an interrupted experiment resumes if it is from a7e8d31 on, and else shows its rows",
    async (out) => {
      if (OUTDATED_JOURNALS.some((commit) => out.includes(commit))) return expectRowsShown(out);
      await adoptJournal(out);
      const before = fs.readFileSync(path.join(out, "runs.jsonl"), "utf8");
      const { exit, err } = await cli("run", `${out}.yaml`, "--out", out);
      expect(err).toContain("4 of them are already complete");
      expect(exit).toBe(0);
      const after = fs.readFileSync(path.join(out, "runs.jsonl"), "utf8");
      expect(after.startsWith(before)).toBe(true);
      // The journal also gets the plan again if its runs now have another order.
      expect(after.match(/^\{"index":/gm)).toHaveLength(6);
    },
  ],
  ycsb: [
    "an in-process cluster finds its records",
    async (dir) => {
      const store = ["--engine", "hashlog", "--nodes", "3", "--dir", dir];
      const workload = [
        "--preset",
        "workloadc",
        "-p",
        "recordcount=50",
        "-p",
        "operationcount=200",
      ];
      const { exit, out } = await cli("ycsb", "run", ...store, ...workload);
      expect({ exit, out }).toEqual({ exit: 0, out: expect.stringContaining("Return=OK, 200") });
    },
  ],
  nodes: ["a cluster started from its folder serves its records", expectServed],
};

const OUTDATED_JOURNALS = "c923738 c427453 6619346 a70c758 081efee 369c377 42e5245".split(" ");

async function expectRowsShown(out: string): Promise<void> {
  const read = (name: string) => fs.readFileSync(path.join(out, name), "utf8");
  const journal = read("runs.jsonl");
  const { exit, err } = await cli("run", `${out}.yaml`, "--out", out);
  expect(err).toMatch(/before a7e8d31.*use a new directory. The finished runs are in /);
  expect([exit, read("runs.jsonl")]).toEqual([64, journal]);
  const readRates = (rows: Row[]) => rows.map(({ opsPerSec }) => opsPerSec).sort();
  const recorded = journal.match(/^\{"index":.*/gm)!.map((line) => JSON.parse(line).row);
  expect(readRates(JSON.parse(read("result.json")).rows)).toEqual(readRates(recorded));
  expect(await expectReport(out)).toContain("hashlog");
}

/**
 * A journal that names its machine and commit resumes only there. This checks that it is refused
 * unharmed, and then replaces only that description, and the hashes of the commit's built-in cost
 * profiles, with the current ones.
 */
async function adoptJournal(out: string): Promise<void> {
  const file = path.join(out, "runs.jsonl");
  const recorded = fs.readFileSync(file, "utf8");
  const { err } = await cli("run", `${out}.yaml`, "--out", out);
  expect(err).toContain("contains runs from another machine or version");
  expect(fs.readFileSync(file, "utf8")).toBe(recorded);
  const environment = captureEnvironment(out);
  const profiles = new Map(
    ["hashlog", "memory"].map((engine) => {
      return [`the cost profile of ${engine}`, hashCostProfile(loadCostProfile("auto", engine)!)];
    }),
  );
  const adopt = (key: string, value: { path?: string } | null) => {
    if (key === "environment") return environment;
    const sha256 = profiles.get(value?.path ?? "");
    return sha256 === undefined ? value : { ...value, sha256 };
  };
  fs.writeFileSync(
    file,
    recorded.replace(/.+/g, (line) => JSON.stringify(JSON.parse(line, adopt))),
  );
}

async function expectServed(dir: string): Promise<void> {
  // Replace the recorded ports with free ones.
  const ports = [await reservePort(), await reservePort(), await reservePort()];
  for (const name of ["cluster.json", "n1/node.yaml", "n2/node.yaml", "n3/node.yaml"]) {
    const file = path.join(dir, name);
    const text = fs.readFileSync(file, "utf8");
    fs.writeFileSync(
      file,
      text.replaceAll(/127\.0\.0\.1:761([123])/g, (_, i) => `127.0.0.1:${ports[i - 1]}`),
    );
  }
  const up = await startProgram(path.dirname(dir), "cluster", "up", "--dir", "nodes", "--json");
  try {
    for (let i = 1; i <= 8; i++) {
      const found = await cli("get", `user${i}`, "--cluster", `127.0.0.1:${ports[i % 3]}`);
      expect(found).toMatchObject({ exit: 0, out: `value ${i}\n` });
    }
  } finally {
    await up.end();
  }
}

describe.each(RELEASES)("data written by release $commit", (release) => {
  const releaseDir = path.join(root, release.commit);
  beforeAll(() => {
    fs.mkdirSync(releaseDir);
    unpackRelease(release, releaseDir);
  });

  const written = listArchiveEntries(release);
  const stores = written.filter((name) => /^stores\/[^/]+$/.test(name));
  for (const name of stores) {
    const engine = path.basename(name).replace(/-.*/, "");
    testWithEngine(engine, `${name} is intact`, () =>
      expectIntact(engine, path.join(releaseDir, name)),
    );
  }

  test.each([
    ["lsm 2", {}],
    ["lsm 2", { tiered: true, filterBitsByRun: true }], // Filter sizes vary by sorted run.
    ["lsm 3", { filter: "fuse" }],
  ])(
    "an lsm store stays readable while it is rewritten in format %s with %o",
    async (expectedFormat, settings) => {
      const dir = fs.mkdtempSync(path.join(releaseDir, "written-again-"));
      fs.cpSync(path.join(releaseDir, "stores", "lsm"), dir, { recursive: true });
      const readFormatMarker = () => fs.readFileSync(path.join(dir, "ENGINE"), "utf8");
      const before = readFormatMarker();
      const engine = await openEngine("lsm", { dir, settings: { ...settings } });
      expect(readFormatMarker()).toBe(before);
      // Overwrite only a tenth of the records, so that most are still those that the release wrote.
      const live = [...getExpectedRecords()].filter(([, value]) => value !== undefined);
      for (const [key, value] of live.filter((_, i) => i % 10 === 0)) {
        await engine.put(Buffer.from(key), Buffer.from(value!));
      }
      const compaction = engine.compact();
      for (const [key, value] of getExpectedRecords()) {
        const found = await engine.get(Buffer.from(key));
        expect(found === undefined ? undefined : Buffer.from(found).toString()).toBe(value);
      }
      await compaction;
      await engine.close();
      expect(readFormatMarker()).toContain(expectedFormat);
      await expectIntact("lsm", dir);
    },
  );

  const policies = ["leveled", "tiered", "lazy-leveled"].flatMap((compaction) =>
    ["bloom", "fuse"].map((filter) => ({ compaction, filter })),
  );
  test.each(policies)(
    "an lsm store stays intact while writes compact its old tables away: %o",
    async (policy) => {
      const dir = fs.mkdtempSync(path.join(releaseDir, "written-on-"));
      fs.cpSync(path.join(releaseDir, "stores", "lsm"), dir, { recursive: true });
      const old = fs.readdirSync(dir).filter((name) => name.endsWith(".sst"));
      expect(old).not.toEqual([]);
      const settings = { ...policy, memtableBytes: 65_536 };
      // With `background: "inline"`, compactions run on this thread, interleaved with the writes.
      const engine = await openEngine("lsm", { dir, settings, background: "inline" });
      const live = [...getExpectedRecords()].filter(([, value]) => value !== undefined);
      for (let round = 0; old.some((name) => fs.existsSync(path.join(dir, name))); round++) {
        expect(round, "an old table was never compacted").toBeLessThan(1000);
        // Overwrite only a third of the records, so that the rest are still those that the release
        // wrote.
        for (const [key, value] of live.filter((_, i) => i % 3 === 0)) {
          await engine.put(Buffer.from(key), Buffer.from(value!));
        }
      }
      await engine.close();
      await expectIntact("lsm", dir);
    },
  );

  // experiment.yaml is checked together with the folder of its runs.
  const others = written.filter((name) => {
    return (
      /^(?:results\/[^/]+|[^/]+)$/.test(name) && !/^stores|^results$|experiment.yaml$/.test(name)
    );
  });
  test.each(others.map((name) => [CHECKS[name]?.[0] ?? `${name} has no check`, name]))(
    "%s",
    async (_, name) => await CHECKS[name]![1](path.join(releaseDir, name)),
  );
});

test.each(["hashlog", "lsm", "memory"])("the program that writes to %s runs", async (name) => {
  const dir = path.join(root, `written-${name}`);
  const program = spawnSync(process.execPath, [WRITER, name, dir], { stdio: "inherit" });
  expect(program.status).toBe(0);
  await expectIntact(name, dir);
});
