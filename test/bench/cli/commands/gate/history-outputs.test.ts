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

test("a series continues where results start to have details of their machine", async () => {
  const { db, files, history } = saveNights((night) => night);
  await history("--add", ...files);
  const database = new DatabaseSync(db);
  database.exec(`UPDATE results SET machine = '{"VM":"One"}' WHERE id >= ${SLOWER_FROM}`);
  database.close();
  const { exit, out } = await history();
  expect([exit, out]).toEqual(REGRESSED);
});

const DAY = 86_400;
/** The times that a copy leaves, in an order that is unrelated to the nights. */
const shuffle = (gap: number) => (night: number) => 1000 + ((night * 7) % 16) * gap;
const REGRESSED = [1, expect.stringMatching(/worse between night-11.txt .*night-12.txt/)];

describe("the order of saved outputs", () => {
  test.each([
    ["are equal", () => 1000],
    ["come from a copy", shuffle(0.001)],
    ["come from a download", shuffle(0.4)],
  ])("is that of adding if their times %s", async (_, getTime) => {
    const { files, history } = saveNights(getTime);
    await history("--add", ...files.slice(0, 10));
    for (const file of files.slice(10)) await history("--add", file);
    const { exit, out } = await history();
    expect([exit, out]).toEqual(REGRESSED);
  });

  describe.each([DAY, 0.03])("is that of times that are %d s apart", (gap) => {
    test.each<[string, (files: string[]) => string[][]]>([
      ["a glob", (files) => [files.toSorted()]],
      ["a loop", (files) => files.toSorted().map((file) => [file])],
      ["older nights that come later", (files) => [files.slice(11), files.slice(0, 11)]],
    ])("after %s", async (_, split) => {
      const { files, history } = saveNights((night) => night * gap);
      for (const batch of split(files)) await history("--add", ...batch);
      const { exit, out } = await history();
      expect([exit, out]).toEqual(REGRESSED);
    });
  });

  test("prevents a pass if only the names show that a glob hides a regression", async () => {
    const { files, history } = saveNights(() => 1000);
    await history("--add", ...files.toSorted());
    const { exit, out } = await history();
    expect([exit, out]).toEqual([2, expect.stringMatching(/insufficient: .*regressed .*names/)]);
  });

  test("takes the numbers from folders if the files have one name", async () => {
    const { dir, files, history } = saveNights(() => 1000);
    const moved = files.map((file, i) => {
      const target = path.join(dir, `run-${i + 1}`, "out.txt");
      fs.cpSync(file, target, { preserveTimestamps: true });
      return target;
    });
    await history("--add", ...moved.toSorted());
    expect((await history()).exit).toBe(2);
  });

  test("prevents a pass if the times contradict both the names and the adding", async () => {
    const { files, history } = saveNights((night) => (100 - night) * DAY);
    await history("--add", ...files);
    expect((await history()).exit).toBe(2);
  });

  test("is only mentioned if the times and the names contradict the adding", async () => {
    const { files, history } = saveNights((night) => night * DAY);
    await history("--add", ...files.slice(11, 12), ...files.slice(0, 11));
    await history("--add", ...files.slice(12));
    const { exit, out } = await history("--recent", "4");
    expect([exit, out]).toEqual([0, expect.stringMatching(/\nunchanged: .*regressed .*adding/)]);
  });

  test("stays that of their times for outputs that an earlier release added", async () => {
    const { db, files, history } = saveNights((night) => night * 0.01);
    await history("--add", ...files.slice(0, 13).reverse());
    using database = new DatabaseSync(db);
    database.exec("DROP TABLE IF EXISTS saved_outputs");
    expect((await history()).exit).toBe(0);
    fs.utimesSync(files[0]!, DAY, DAY);
    expect((await history("--add", ...files)).out).toBe("added 3, 13 already present\n");
    const { metrics } = JSON.parse((await history("--json")).out);
    expect(metrics[0].changePoints).toMatchObject([{ index: 11, verdict: "regressed" }]);
  });
});

test("a copy of an output is a duplicate, unless its name or its commit differs", async () => {
  const { dir, files, history } = saveNights((night) => night * DAY);
  await history("--add", ...files);
  const copy = (name: string) => {
    fs.cpSync(files[0]!, path.join(dir, "copy", name));
    return path.join(dir, "copy", name);
  };
  expect((await history("--add", copy("night-1.txt"))).out).toBe("added 0, 1 already present\n");
  expect((await history("--add", copy("night-1.txt"), "--commit", "abc")).out).toBe("added 1\n");
  expect((await history("--add", copy("night-17.txt"))).out).toBe("added 1\n");
});

describe("what a history did not check", () => {
  const listNames = (night: number) => ["Get", night < 14 ? "Gone" : "New"];

  test("is in its last line, its JSON and its page", async () => {
    const { dir, files, history } = saveNights((night) => night, listNames);
    await history("--add", ...files);
    const few = "only 3 of the 10 required results";
    const gone = "missing from the newest result";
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

test.each([
  [[], ""],
  [[2, 4], ""],
  [[10, 13, 16], "night-10.txt (10.0 µs), night-13.txt (10.0 µs), night-16.txt (10.0 µs)"],
  [[1, 4, 7, 10, 13, 16], "night-7.txt (10.0 µs), night-10.txt (10.0 µs), night-13.txt"],
])("the last line names those of the stalled nights %j that are recent", async (stalled, names) => {
  const { files, history } = saveNights(
    () => 1000,
    () => ["Get"],
  );
  for (const night of stalled) {
    fs.writeFileSync(files[night - 1]!, `BenchmarkGet-8\t1000\t${10_000 + night} ns/op\n`);
    fs.utimesSync(files[night - 1]!, 1000, 1000);
  }
  await history("--add", ...files);
  const headline = (await history()).out.split("\n").at(-2)!.normalize("NFKC");
  expect(headline.includes("in doubt"), headline).toBe(names !== "");
  expect(headline).toContain(names.normalize("NFKC"));
});
