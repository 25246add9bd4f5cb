// Tests commands that replace a user's files, while every file write fails as if the disk were
// full.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { makeResult, makeRow } from "../../../reports/fixture.ts";
import { cli } from "../run-cli.ts";

let dir = "";
const resolvePath = (...names: string[]) => path.join(dir, ...names);

/** Runs the program with a file size limit of 0, so that every file write fails with EFBIG. */
function runWithFailingWrites(...args: string[]) {
  const command = [process.execPath, path.resolve("bench/cli/main.ts"), ...args];
  const limited = ["-c", 'ulimit -f 0; exec "$@"', "sh", ...command];
  const { status, stderr } = spawnSync("sh", limited, { cwd: dir, encoding: "utf8" });
  return { exit: status, err: stderr };
}

function readFolder(folder: string): Record<string, string> {
  const names = fs.readdirSync(folder, { recursive: true, encoding: "utf8" }).sort();
  const files = names.filter((name) => fs.statSync(path.join(folder, name)).isFile());
  return Object.fromEntries(
    files.map((name) => [name, fs.readFileSync(path.join(folder, name), "utf8")]),
  );
}

beforeAll(async () => {
  dir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-saved-")));
  for (const [name, opsPerSec] of Object.entries({ one: 1000, two: 2000 })) {
    fs.mkdirSync(resolvePath(name));
    const result = makeResult([makeRow({ opsPerSec })]);
    fs.writeFileSync(resolvePath(name, "result.json"), `${JSON.stringify(result)}\n`);
    expect((await cli("report", resolvePath(name))).exit).toBe(0);
  }
  expect((await cli("report", resolvePath("two"), "--out", resolvePath("copy"))).exit).toBe(0);
  fs.writeFileSync(resolvePath("question.yaml"), "choose:\n  reads: 80%\n");
  fs.writeFileSync(resolvePath("junit.xml"), '<testsuite name="ringbench gate"/>\n');
});
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

const COMMANDS = {
  "rebuilding a report": ["report", "one"],
  "overwriting another report": ["report", "one", "--out", "copy"],
  "saving the options of choose": [
    "choose",
    "question.yaml",
    "--reads",
    "90%",
    "--save",
    "question.yaml",
  ],
  "writing a JUnit report": [
    "gate",
    "compare",
    "one",
    "--metrics",
    "p99 < 9 s",
    "--junit",
    "junit.xml",
  ],
};

for (const [description, args] of Object.entries(COMMANDS)) {
  test(`${description} changes no file, and the error names the unwritable file`, () => {
    // Modify the report, as another version or a user might, so that it has to be rewritten.
    fs.appendFileSync(resolvePath("one/report.html"), "<!-- seen -->\n");
    const before = readFolder(dir);
    const { exit, err } = runWithFailingWrites(...args);
    const after = readFolder(dir);
    const names = Object.keys({ ...before, ...after });
    expect(names.filter((name) => before[name] !== after[name])).toEqual([]);
    expect(exit, err).toBe(70);
    expect(err).toMatch(
      /ENGINE_NO_SPACE: cannot write \S+\.(?:html|json|yaml|xml): EFBIG.*; raise/,
    );
  });
}

test("rebuilding a report preserves the user's formatting of result.json", async () => {
  const text = JSON.stringify(makeResult([makeRow()]), null, 2);
  fs.mkdirSync(resolvePath("pretty"));
  fs.writeFileSync(resolvePath("pretty/result.json"), text);
  expect((await cli("report", resolvePath("pretty"))).exit).toBe(0);
  expect(fs.readFileSync(resolvePath("pretty/result.json"), "utf8")).toBe(text);
  expect(fs.existsSync(resolvePath("pretty/report.html"))).toBe(true);
});

test("a large result, whose histograms are decoded in a worker, gets the same report", async () => {
  const result = makeResult([makeRow(), makeRow({ run: 2 })]);
  const buildReport = async (name: string, filler: string) => {
    fs.mkdirSync(resolvePath(name));
    const document = { ...result, filler };
    fs.writeFileSync(resolvePath(name, "result.json"), `${JSON.stringify(document)}\n`);
    const outcome = await cli(
      "report",
      resolvePath(name, "result.json"),
      "--out",
      resolvePath(name, "out"),
    );
    return { ...outcome, out: readFolder(resolvePath(name, "out")) };
  };
  const small = await buildReport("small", "");
  expect(small.exit).toBe(0);
  const large = await buildReport("large", "x".repeat(10e6));
  const copies = { "result.json": "", ".copied-result": "" };
  expect({ ...large.out, ...copies }).toEqual({ ...small.out, ...copies });

  result.rows[1]!.intervals.at(-1)!.serviceHistograms!.READ = "HIST";
  const damaged = await buildReport("damaged", "x".repeat(10e6));
  expect(damaged).toMatchObject({ exit: 70, err: expect.stringContaining("REPORT_HISTOGRAM") });
  expect(Object.keys(damaged.out)).not.toContain("report.html");
});
