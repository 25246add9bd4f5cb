// Tests commands that replace a user's files, while every file write fails as if the disk were
// full.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { makeResult, makeRow } from "../../reports/fixture.ts";
import { cli } from "./run-cli.ts";

let dir = "";
const at = (...names: string[]) => path.join(dir, ...names);

/** Runs the program with a file size limit of 0, so that every file write fails with EFBIG. */
function withoutRoom(...words: string[]) {
  const command = [process.execPath, path.resolve("bench/cli/main.ts"), ...words];
  const limited = ["-c", 'ulimit -f 0; exec "$@"', "sh", ...command];
  const { status, stderr } = spawnSync("sh", limited, { cwd: dir, encoding: "utf8" });
  return { exit: status, err: stderr };
}

function contentOf(folder: string): Record<string, string> {
  const names = fs.readdirSync(folder, { recursive: true, encoding: "utf8" }).sort();
  const files = names.filter((name) => fs.statSync(path.join(folder, name)).isFile());
  return Object.fromEntries(
    files.map((name) => [name, fs.readFileSync(path.join(folder, name), "utf8")]),
  );
}

beforeAll(async () => {
  dir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-saved-")));
  for (const [name, opsPerSec] of Object.entries({ one: 1000, two: 2000 })) {
    fs.mkdirSync(at(name));
    const result = makeResult([makeRow({ opsPerSec })]);
    fs.writeFileSync(at(name, "result.json"), `${JSON.stringify(result)}\n`);
    expect((await cli("report", at(name))).exit).toBe(0);
  }
  fs.writeFileSync(at("question.yaml"), "choose:\n  reads: 80%\n");
  fs.writeFileSync(at("junit.xml"), "<testsuites/>\n");
});
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

const COMMANDS = {
  "rebuilding a report": ["report", "one"],
  "overwriting another report": ["report", "one", "--out", "two"],
  "saving a question": ["choose", "question.yaml", "--reads", "90%", "--save", "question.yaml"],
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

for (const [what, words] of Object.entries(COMMANDS)) {
  test(`${what} changes no file, and the error names the file that could not be written`, () => {
    // Modify the report, as another version or a user might, so that it has to be rewritten.
    fs.appendFileSync(at("one/report.html"), "<!-- seen -->\n");
    const before = contentOf(dir);
    const { exit, err } = withoutRoom(...words);
    const after = contentOf(dir);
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
  fs.mkdirSync(at("pretty"));
  fs.writeFileSync(at("pretty/result.json"), text);
  expect((await cli("report", at("pretty"))).exit).toBe(0);
  expect(fs.readFileSync(at("pretty/result.json"), "utf8")).toBe(text);
  expect(fs.existsSync(at("pretty/report.html"))).toBe(true);
});

test("a large result, whose histograms are decoded in a worker, gets the same report", async () => {
  const result = makeResult([makeRow(), makeRow({ run: 2 })]);
  const reportOf = async (name: string, filler: string) => {
    fs.mkdirSync(at(name));
    const document = { ...result, filler };
    fs.writeFileSync(at(name, "result.json"), `${JSON.stringify(document)}\n`);
    const ended = await cli("report", at(name, "result.json"), "--out", at(name, "out"));
    return { ...ended, out: contentOf(at(name, "out")) };
  };
  const small = await reportOf("small", "");
  expect(small.exit).toBe(0);
  const large = await reportOf("large", "x".repeat(10e6));
  expect({ ...large.out, "result.json": "" }).toEqual({ ...small.out, "result.json": "" });

  result.rows[1]!.intervals.at(-1)!.serviceHistograms!.READ = "HIST";
  const damaged = await reportOf("damaged", "x".repeat(10e6));
  expect(damaged).toMatchObject({ exit: 70, err: expect.stringContaining("REPORT_HISTOGRAM") });
  expect(Object.keys(damaged.out)).not.toContain("report.html");
});
