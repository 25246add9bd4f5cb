import fs from "node:fs";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { parse } from "yaml";
import { findResultContradictions } from "../../../../../bench/addons/publish/validate-result.ts";
import { parseVariant } from "../../../../../bench/spec/engine-list.ts";
import type { TunedEngine } from "../../../../../reports/model/choice.ts";
import { parseResult } from "../../../../../reports/stored/read.ts";
import { writeEngineVariant } from "../../../../support/changed-engine.ts";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { repeatFirstTrials } from "../../../../support/repeated-trials.ts";
import { countedCli } from "../../counted-cli.ts";
import { newDir } from "../../new-dir.ts";
import { withOneDataSet } from "../../one-data-set.ts";
import { cli, cliWith } from "../../run-cli.ts";

// `choose --try` measures an engine's profiles (predefined sets of settings) against its current
// settings.
afterEach(() => void vi.restoreAllMocks());

const SMALL = ["--reads", "100%", "--data", "100kB", "--seconds", "1"];

/**
 * Writes an engine module whose gets block for 2 ms (hundreds of times their normal cost), unless
 * its `slow` setting is false.
 */
function writeSlowEngine(dir: string): string {
  return writeEngineVariant(
    dir,
    "slow",
    `{
      profiles: () => [
        { name: "quick", why: "no waiting", settings: { slow: false } },
        { name: "wrong", why: "an invalid setting", settings: { nonsense: 1 } },
      ],
      open: async ({ settings: { slow = true, ...settings }, ...options }) => {
        const engine = await memoryModule.open({ ...options, settings });
        const [get, cell] = [engine.get.bind(engine), new Int32Array(new SharedArrayBuffer(4))];
        if (slow) engine.get = (key) => (Atomics.wait(cell, 0, 0, 2), get(key));
        engine.exportSettings = () => {
          return { extension: "conf", text: [slow, options.cacheBytes, options.scratch].join() };
        };
        return engine;
      },
    }`,
  );
}

test("--try finds a better profile, and outputs flags, a report and a runnable file", async () => {
  const dir = newDir();
  const engine = writeSlowEngine(dir);
  const out = path.join(dir, "out");
  const keep = path.join(dir, "keep");
  repeatFirstTrials();
  const args = ["--engines", engine, "--try", "--keep", keep, "--out", out, "--json"];
  const run = await countedCli("choose", ...SMALL, ...args);
  // The stores of the confirmation run (named "proof" in the output) are not kept.
  expect(run).toMatchObject({ exit: 0, err: expect.stringContaining("contains 2 stores") });
  expect(run.err).toMatch(
    /about .* for 2 tuning profiles and a confirmation run: .*proof: loading 2 of 2/s,
  );
  const answer = JSON.parse(run.out);
  expect(answer).toMatchObject({
    verdict: "better",
    settings: { slow: false },
    flags: ["--setting", ".../slow.mjs.slow=false"],
    tried: [
      { settings: {}, opsPerSec: expect.any(Number) },
      { settings: { slow: false }, why: "no waiting", gain: { ratio: expect.any(Number) } },
      { failure: expect.stringContaining("no setting nonsense") },
    ],
  });
  expect(answer.gain.ciPercent[0]).toBeGreaterThan(0);
  const result = parseResult(fs.readFileSync(path.join(out, "result.json"), "utf8"));
  expect([result.answer!.text, Object.keys(result.choices!)]).toEqual([
    answer.text,
    ["proof", "profiles"],
  ]);
  // `proved` lists the comparisons in which the best settings conclusively beat the defaults.
  expect(result.answer!.proved).toEqual(["proof"]);
  expect(await cli("publish", "--check", out)).toMatchObject({ exit: 0 });
  const engines = [".../slow.mjs slow=false", ".../slow.mjs"];
  expect(parse(fs.readFileSync(answer.file, "utf8"))).toEqual({
    choose: { reads: "100%", data: "100kB", seconds: 1, engines },
  });
  expect((await cli("choose", answer.file)).err).toContain(
    "replace .../slow.mjs with the real path",
  );
  fs.writeFileSync(
    answer.file,
    fs.readFileSync(answer.file, "utf8").replaceAll(".../slow.mjs", engine),
  );
  const again = await countedCli("choose", answer.file, "--keep", keep, "--json");
  expect(again.err).not.toContain("loading");
  expect(JSON.parse(again.out).answer.engines).toEqual([engines[0]]);
});

test("--try with several engines compares them tuned, and saves each one's settings", async () => {
  const dir = newDir();
  const engine = writeSlowEngine(dir);
  const out = path.join(dir, "out");
  repeatFirstTrials();
  const engines = ["--engines", `mine=${engine},sqlite`, "--cache", "1MiB"];
  const run = await countedCli("choose", ...SMALL, ...engines, "--try", "--out", out, "--json");
  expect(run.exit, run.err).toBe(0);
  const answer = JSON.parse(run.out);
  expect(answer.tunings).toMatchObject([
    { best: "mine (tuned)", isGainConfirmed: true, tuned: { profiles: ["quick"] } },
    { best: "sqlite", tried: [] },
  ]);
  const { exportedFiles, file } = answer;
  expect(exportedFiles).toEqual({ "mine (tuned)": path.join(out, "settings-mine.conf") });
  expect(fs.readFileSync(exportedFiles["mine (tuned)"], "utf8")).toMatch(
    /^# .* budget of 1.00 MiB .*\n# .*\n\nfalse,1048576,true$/,
  );
  expect(fs.readFileSync(file, "utf8")).toMatch(/^# .* budget of 1.00 MiB /m);
  const saved = parse(fs.readFileSync(file, "utf8")).choose;
  expect(saved.engines).toEqual(["mine=.../slow.mjs slow=false", "sqlite"]);
  const page = fs.readFileSync(path.join(out, "report.html"), "utf8");
  expect(page).toMatch(/<caption>Tuning<\/caption>.*>quick: confirmed</s);
  expect(await cli("publish", "--check", out)).toMatchObject({ exit: 0 });
  const result = parseResult(fs.readFileSync(path.join(out, "result.json"), "utf8"));
  const [{ tuned, defaults }] = result.choices!.mix!.tunings! as [TunedEngine];
  tuned!.gain!.ratio *= 2;
  defaults.opsPerSec = 3;
  expect(findResultContradictions(result).join()).toMatch(/mine .*3.*times as fast as mine/);
});

test("--try answers every question alike if one of them skips an engine", async () => {
  const dir = newDir();
  const engines = `${writeSlowEngine(dir)},lmdb`;
  const args = ["--engines", engines, "--durability", "memory,os", "--try", "--dry-run"];
  const { err, out } = await cli("choose", ...SMALL, ...args);
  expect(err + out).toMatch(/2 configurations x 2 tuning profiles and a comparison/);
});

test.each([
  [
    "lsm,sqlite --updates 100%",
    "tiered, lazy-leveled, large-blocks, no-compression, large-memtables",
  ],
  ["lsm,sqlite --reads 100%", "large-blocks, small-blocks, fuse, no-compression, small-memtables"],
  ["lsm,sqlite --reads 100% --profiles tiered,fuse", "tiered, fuse"],
])("--try --engines %s skips only profiles that cannot help", async (args, names) => {
  const { out, err } = await cli("choose", "--try", "--dry-run", "--engines", ...args.split(" "));
  expect(out + err).toContain(`profiles of lsm: ${names}\n`);
});

function writeDeclaringEngine(dir: string): string {
  const declarations = {
    any: {},
    writes: { helps: "writes" },
    reads: { helps: "reads" },
    gets: { helps: "gets" },
    large: { valueBytesMin: 2000 },
  };
  const profiles = Object.entries(declarations).map(([name, declared], i) => {
    return { name, why: "a test", settings: { memoryBytes: 2 ** 20 + i }, ...declared };
  });
  return writeEngineVariant(dir, "declaring", `{ profiles: () => ${JSON.stringify(profiles)} }`);
}

test.each([
  ["--updates 100% --value 1999", "any, writes"],
  ["--updates 100% --value 2000", "any, writes, large"],
  ["--scans 100%", "any, reads"],
  ["--reads 100% --need disk<1GB", "any, writes, reads, gets"],
  ["--reads 100% --need p99<1s", "any, reads, gets"],
  ["--workload workloadc", "any, reads, gets"],
  ["--workload overwrite", "any, writes"],
  ["--trace TRACE", "any, writes, large"],
])("--try for one engine with %s tries %s, and names the others", async (args, names) => {
  const dir = newDir();
  const trace = path.join(dir, "trace.txt");
  fs.writeFileSync(trace, `0x61 1 0 10 ${17e14}\n0x62 1 0 3000 ${17e14}\n`);
  const flags = ["--engines", `mine=${writeDeclaringEngine(dir)}`, "--try", "--dry-run"];
  const { out, err } = await cli("choose", ...flags, ...args.replace("TRACE", trace).split(" "));
  expect(out + err).toContain(`profiles: ${names}\n`);
  const lists = [...(out + err).matchAll(/Skipped, as the workload has .*: (.*) of mine\./g)];
  const skipped = lists.flatMap(([, list]) => list!.split(/, | and /));
  expect([...names.split(", "), ...skipped].sort().join()).toBe("any,gets,large,reads,writes");
});

test.each(["hashlog", "hashlog,memory"])(
  "--try answers if %s has no profile left",
  async (list) => {
    const args = [...SMALL, "--engines", list, "--try", "--out"];
    const run = (...more: string[]) =>
      cliWith(withOneDataSet(createFakeExecutor()), "choose", ...args, newDir(), ...more);
    const { exit, out, err } = await run();
    expect(exit, err).toBe(0);
    expect(out).toMatch(
      /cache 32.0.MiB\nSkipped, as the workload has no writes: more-space of hash/,
    );
    expect(JSON.parse((await run("--json")).out).skippedProfiles[0]).toEqual({
      engine: "hashlog",
      name: "more-space",
      reason: "no writes",
    });
  },
);

test.each([
  ["--try --engines sqlite,sqlite", "these engines declare no tuning profiles"],
  ["--try --engines lsm,null", "null stores nothing"],
  ["--engines lsm,native", "no driver is built; run `ringbench drivers build`"],
  ["--try --engines sqlite", "declares no tuning profiles"],
  ["--try --engines lsm --profiles tierd", "tiered"],
  ["--try --engines lsm --profiles tiered --setting lsm.compaction=tiered", "already"],
  ["--try --engines lsm --memory 1GB,2GB", "one --memory"],
  ["--try --engines lsm --store redis", "remove --store"],
  ["--try --engines lsm --data 900TB", "9 stores need"],
  ["--engines lsm --profiles fuse", "--profiles requires --try"],
  ["--engines lsm,compaction=tiered", "does not name an engine"],
])("choose %s is rejected before anything is loaded", async (args, cause) => {
  const { exit, err } = await cli("choose", ...args.split(" "), "--dir", newDir());
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining(cause) });
  expect(err).not.toContain("loading");
});

test("parseVariant splits an engine name, which may contain spaces, from its settings", () => {
  expect(parseVariant("./my engine.ts blockBytes=16KiB  compress=false mode=a=b")).toEqual({
    engine: "./my engine.ts",
    settings: { blockBytes: 16_384, compress: false, mode: "a=b" },
    written: { blockBytes: "16KiB", compress: "false", mode: "a=b" },
  });
  expect(() => parseVariant("lsm tiered")).toThrow("name=value");
  expect(() => parseVariant("lsm a=1 a=2")).toThrow("a twice");
});

test("a rerun applies per-engine settings, but requires --allow-code for modules", async () => {
  const dir = newDir();
  const fake = withOneDataSet(createFakeExecutor());
  const args = ["--engines", "lsm compaction=tiered", "--dir", path.join(dir, "data")];
  await cliWith(fake, "choose", ...SMALL, ...args, "--out", dir);
  const file = path.join(dir, "result.json");
  const again = ["run", file, "--out", path.join(dir, "again")];
  expect(await cliWith(fake, ...again)).toMatchObject({
    out: expect.stringContaining("compaction=tiered"),
  });
  fs.writeFileSync(file, fs.readFileSync(file, "utf8").replaceAll("=tiered", "=./policy.ts"));
  const refused = await cli("run", file, "--out", path.join(dir, "refused"));
  expect(refused).toMatchObject({ exit: 64, err: expect.stringContaining("--allow-code") });
});
