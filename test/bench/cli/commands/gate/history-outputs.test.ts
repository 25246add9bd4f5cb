// Tests `ringbench gate history` on the saved output of another tool, which has no date of its own.

import fs from "node:fs";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { describe, expect, test } from "vitest";
import { newDir } from "../../new-dir.ts";
import { cli } from "../../run-cli.ts";

const NIGHTS = Array.from({ length: 16 }, (_, i) => i + 1);
const SLOWER_FROM = 12;

/** @param listNames returns the benchmarks of a night; only `Slowed` changes its speed */
function saveNights(getTime: (night: number) => number, listNames = (_: number) => ["Slowed"]) {
  const dir = newDir();
  const files = NIGHTS.map((night) => {
    const lines = listNames(night).map((name) => {
      const ns = (name === "Slowed" && night >= SLOWER_FROM ? 750 : 500) + (night % 3);
      return `Benchmark${name}-8\t1000\t${ns}.${night} ns/op\n`;
    });
    const file = path.join(dir, `night-${night}.txt`);
    fs.writeFileSync(file, lines.join(""));
    fs.utimesSync(file, getTime(night), getTime(night));
    return file;
  });
  const db = path.join(dir, "runs.sqlite");
  const history = (...args: string[]) => cli("gate", "history", "--db", db, ...args);
  return { dir, db, files, history };
}

describe("the order of saved outputs", () => {
  test.each([
    ["equal", () => 1000],
    ["reversed", (night: number) => 1000 - night],
  ])("is the order in which they were added, with %s modification times", async (_, getTime) => {
    const { files, history } = saveNights(getTime);
    await history("--add", ...files.slice(0, 10));
    for (const file of files.slice(10)) await history("--add", file);
    expect((await history("--add", files[0]!)).out).toBe("added 0, 1 already present\n");
    const { exit, out } = await history();
    expect([exit, out]).toEqual([1, expect.stringMatching(/between night-11.txt .*night-12.txt/)]);
  });

  test("gets a warning if the times contradict it, as when a shell sorts 10 before 2", async () => {
    const { files, history } = saveNights((night) => night);
    const { err } = await history("--add", ...files.toSorted());
    expect(err).toMatch(/night-2.txt is older than .*night-16.txt/);
    expect((await history("--add", ...files)).err).toBe("");
  });

  test("stays that of their times for outputs that an earlier release added", async () => {
    const { db, files, history } = saveNights((night) => (night > 13 ? 0 : night));
    await history("--add", ...files.slice(0, 13).reverse());
    using database = new DatabaseSync(db);
    database.exec("DROP TABLE IF EXISTS saved_outputs");
    expect((await history()).exit).toBe(0);
    await history("--add", ...files.slice(13));
    const { metrics } = JSON.parse((await history("--json")).out);
    expect(metrics[0].changePoints).toMatchObject([{ index: 11, verdict: "regressed" }]);
  });
});

describe("what a history did not check", () => {
  const listNames = (night: number) => ["Get", night < 14 ? "Gone" : "New"];

  test("is in its last line, its JSON and its page", async () => {
    const { dir, files, history } = saveNights((night) => night, listNames);
    await history("--add", ...files);
    const [few, gone] = ["only 3 of the 10 required results", "missing from the newest result"];
    const headline =
      "unchanged: BenchmarkGet-8 time; " +
      `not checked: BenchmarkNew-8 time (${few}); BenchmarkGone-8 time (${gone})`;
    const { exit, out } = await history("--out", dir);
    expect([exit, out.split("\n").at(-2)]).toEqual([0, headline]);
    expect(fs.readFileSync(path.join(dir, "trends.html"), "utf8")).toContain(headline);
    const { metrics } = JSON.parse((await history("--json")).out);
    expect(metrics).toMatchObject([{}, { notes: [few] }, { notes: [gone] }]);
    expect((await history("--recent", "2")).out).not.toContain(gone);
  });

  test("prevents a pass if --metrics names it", async () => {
    const { files, history } = saveNights((night) => night, listNames);
    await history("--add", ...files);
    const { exit, out } = await history("--metrics", "BenchmarkGet-8, BenchmarkGone-8");
    expect([exit, out]).toEqual([2, expect.stringContaining("insufficient: BenchmarkGone-8 time")]);
  });

  test("is not called unchanged in a series that is too short", async () => {
    const file = path.join(newDir(), "series.json");
    fs.writeFileSync(file, "[1, 1, 9]");
    expect((await cli("gate", "history", "--series", file)).out).toMatch(/^not checked/);
  });
});
