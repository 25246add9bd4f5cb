import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { computeSha256 } from "../../../../bench/system/package-info.ts";
import { getResultAddress } from "../../../../reports/analysis/address.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { newDir } from "../../cli/new-dir.ts";
import { cli, fakeCli } from "../../cli/run-cli.ts";
import { createSiteResult, TestSite } from "./results.ts";

const MARK = "PRIVATE_MARK";
const MODULES = ["./mine.ts", "./imported.ts"].map((file) => {
  const code = `// ${MARK} of ${file}\n`;
  return { path: file, sha256: computeSha256(code), code };
});
const OLD = { gitCommit: "6619346e29055c5b", gitCommittedAt: "2026-12-26T04:39:41.000Z" };
const LATER = { gitCommit: "a70c7580" };

function createResult(origin: Partial<Result["environment"]>, over: Partial<Result> = {}): Result {
  const result = createSiteResult({ day: 1, over: { modules: MODULES, ...over } });
  return { ...result, environment: { ...result.environment, gitCommit: undefined, ...origin } };
}

const hasCode = (site: TestSite) => JSON.stringify(site.readFiles()).includes(MARK);
const getDataFile = (site: TestSite, result: Result) => {
  return path.join(site.dir, "data", `${getResultAddress(result)}.json`);
};

test.each([
  ["an old release", OLD, [], "omitted"],
  ["the last commit that removed code", { gitCommit: "a2551f31" }, [], "omitted"],
  ["an installed package", {}, [], "omitted"],
  ["a fork", { gitCommit: "0123abcd", gitCommittedAt: "2030-01-01T00:00:00.000Z" }, [], "omitted"],
  ["the first commit that kept code", { gitCommit: "db40f8b332adb5a0" }, [], "published"],
  ["a later release", LATER, [], "published"],
  ["an old release", OLD, ["--with-code"], "published"],
  ["a later release", LATER, ["--without-code"], "omitted"],
])("the code of a result from %s (%j) with the flags %j is %s", async (_, origin, flags, code) => {
  const site = new TestSite(newDir());
  const { out, err } = await site.run(site.save(createResult(origin)), "--json", ...flags);
  expect(JSON.parse(out).results).toMatchObject([{ code }]);
  expect(hasCode(site)).toBe(code === "published");
  const action = code === "published" ? "shows" : "omits";
  expect(err).toContain(`the site ${action} the code of ./mine.ts, ./imported.ts`);
  expect(JSON.stringify(site.readFiles())).toContain(MODULES[0]!.sha256);
  expect(await site.run("--check")).toMatchObject({ exit: 0 });
});

test("a new result measured with --with-code keeps its code, even without Git", async () => {
  const dir = newDir();
  const site = new TestSite(dir);
  const workload = path.join(dir, "mine.ts");
  const out = path.join(dir, "out");
  fs.writeFileSync(workload, `export const workload = { steps: { a: { run() {} } } }; // ${MARK}`);
  const flags = ["--engines", "memory", "--benchmarks", workload, "--with-code", "--out", out];
  expect(await fakeCli("engines", "--records", "50", ...flags)).toMatchObject({ exit: 0 });
  const { modules } = JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8"));
  await site.run(site.save(createResult({}, { modules })));
  expect(hasCode(site)).toBe(true);
});

test("a repeat that inherited --with-code shows only the code of its original", async () => {
  const original = createResult(OLD);
  const publishRepeat = async (originalFlags: string[], repeatFlags: string[]) => {
    const site = new TestSite(newDir());
    await site.run(site.save(original), ...originalFlags);
    const repeat = createResult(LATER, {
      seed: original.seed + 1,
      repeats: getResultAddress(original),
      command: ["ringbench", "run", "result.json", "--allow-code", ...repeatFlags],
    });
    return JSON.parse((await site.run(site.save(repeat), "--json")).out).results[0].code;
  };
  expect(await publishRepeat([], [])).toBe("omitted");
  expect(await publishRepeat([], ["--with-code"])).toBe("published");
  expect(await publishRepeat(["--with-code"], [])).toBe("published");
});

test("a file from another site loses its code, and nothing else", async () => {
  const [first, second, direct] = [0, 1, 2].map(() => new TestSite(newDir()));
  const result = createResult(OLD);
  await first!.run(first!.save(result), "--with-code", "--by", "Ada");
  await direct!.run(direct!.save(result), "--by", "Ada");
  await second!.run(getDataFile(first!, result));
  expect(hasCode(second!)).toBe(false);
  const read = (site: TestSite) => JSON.parse(fs.readFileSync(getDataFile(site, result), "utf8"));
  expect(read(second!)).toEqual(read(direct!));
});

test("code that a site already shows stays, and publish says how to remove it", async () => {
  const site = new TestSite(newDir());
  const result = createResult(OLD);
  const file = site.save(result);
  await site.run(file, "--with-code");
  const before = site.readFiles();
  const { out, err } = await site.run(file, "--without-code", "--json");
  expect(JSON.parse(out).results).toMatchObject([{ code: "published" }]);
  expect(err).toContain(`still shows the code of ./mine.ts, ./imported.ts`);
  expect(err).toContain(`delete ${getDataFile(site, result)}`);
  await site.run();
  expect(site.readFiles()).toEqual(before);
  expect((await site.run("--check")).out).toContain("contains the code of ./mine.ts");
  const withdrawn = await site.run("--withdraw", getResultAddress(result), "--reason", "private");
  expect(withdrawn.err).toContain("still shows the code of ./mine.ts");
});

test("a line that a failed assertion quotes is code too", async () => {
  const site = new TestSite(newDir());
  const reason = `The expression evaluated to a falsy value:\n\n  assert.ok(${MARK})\n`;
  const rows = createResult(OLD).rows.map((row, i) => (i > 0 ? row : { ...row, notes: [reason] }));
  const over = { modules: undefined, rows, skipped: [{ engine: "mine", reason }] };
  const file = site.save(createResult(LATER, over));
  expect((await site.run(file)).err).toContain("omits the source lines");
  expect(hasCode(site)).toBe(false);
  expect(await site.run(file)).toMatchObject({ exit: 0 });
});

test("--with-code warns of a result that has no code", async () => {
  const site = new TestSite(newDir());
  const { err } = await site.run(site.save(createSiteResult({ day: 1 })), "--with-code");
  expect(err).toContain("contains no code");
});

test.each([
  [["RESULT", "--with-code", "--without-code"], "cannot be combined"],
  [["--without-code"], "require a result"],
  [["RESULT", "--check", "--with-code"], "--check can only be combined"],
])("%j is refused", async (args, message) => {
  const site = new TestSite(newDir());
  const given = args.map((arg) => (arg === "RESULT" ? site.save(createResult(OLD)) : arg));
  const { exit, err } = await cli("publish", "--to", site.dir, ...given);
  expect([exit, err]).toEqual([64, expect.stringContaining(message)]);
});
