// Passes a hostile name through every output. Unless it is escaped, the name would be interpreted
// by a terminal, a CI log, Markdown, XML and a spreadsheet.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { createProcessContext, withSanitizedOutput } from "../../../../bench/cli/context.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";
import { cli } from "../run-cli.ts";

const HOSTILE_NAME =
  "=1+1;=2\n=3\x1b[2J\n::error::a <img src=x> *b* | ##[warning]c\x00\u202e%0A::notice::d";
/** Matches GitHub workflow commands, which must not appear in the output. */
const WORKFLOW_COMMAND = /^\s*::|##\[/m;
// biome-ignore lint/suspicious/noControlCharactersInRegex: the test looks for them.
const CONTROL_CHARACTER = /[\0-\x08\v-\x1f\x7f-\x9f\u202e]/;
let dir = "";
const file = (name: string) => path.join(dir, name);

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-text-"));
  for (const [name, time] of Object.entries({ "base.json": 1, "head.json": 2 })) {
    const rows = Array.from({ length: 10 }, (_, index) => {
      const opsPerSec = (1e5 + 100 * index) / time;
      const overrides = { notes: [HOSTILE_NAME], ...(index === 9 && { failure: HOSTILE_NAME }) };
      const settings = {
        engine: HOSTILE_NAME,
        benchmark: `b ${HOSTILE_NAME}`,
        intervals: 2,
        medianNs: 4000 * time,
      };
      return makeRow({ ...settings, run: index + 1, opsPerSec, over: overrides });
    });
    fs.writeFileSync(file(name), JSON.stringify({ ...makeResult(rows), title: HOSTILE_NAME }));
  }
});
afterAll(() => fs.rmSync(dir, { recursive: true }));
afterEach(() => vi.unstubAllEnvs());

test("`gate` escapes the name in its table, annotations, summary and JUnit report", async () => {
  vi.stubEnv("GITHUB_ACTIONS", "true");
  vi.stubEnv("GITHUB_OUTPUT", file("output"));
  const flags = ["--junit", file("junit.xml"), "--summary", file("summary.md")];
  const found = await cli("gate", "compare", file("base.json"), file("head.json"), ...flags);
  expect([found.exit, found.out], found.err).toEqual([1, expect.stringMatching(/^regressed: /m)]);
  expect(found.out).not.toMatch(WORKFLOW_COMMAND);
  expect(found.out).not.toMatch(CONTROL_CHARACTER);

  const annotations = found.err.trim().split("\n");
  expect(annotations).toHaveLength(3);
  for (const line of annotations)
    expect(line).toMatch(/^::(error|warning) title=[^:]*::(regressed|insufficient): .*$/);
  expect(found.err).not.toMatch(CONTROL_CHARACTER);

  const summary = fs.readFileSync(file("summary.md"), "utf8").trim().split("\n");
  expect(summary[0]).toMatch(/^### ❌ regressed: /);
  expect(summary.slice(2, 7).map((line) => line.match(/(?<!\\)\|/g)?.length)).toEqual([
    9, 9, 9, 9, 9,
  ]);
  expect(summary.slice(8).filter((line) => !/^- \S/.test(line))).toEqual([]);
  expect(summary.join("\n")).not.toMatch(/<img|(?<!\\)\*b/);
  expect(summary.join("\n")).not.toMatch(CONTROL_CHARACTER);

  const junit = fs.readFileSync(file("junit.xml"), "utf8");
  expect(junit).not.toMatch(CONTROL_CHARACTER);
  expect(junit.match(/<(?!\/)[^>]*>/g)).toHaveLength(3 + 2 * 3);
});

test("machine-readable output keeps the name unchanged", async () => {
  vi.stubEnv("GITHUB_ACTIONS", "true");
  const { out } = await cli("gate", "compare", file("base.json"), file("head.json"), "--json");
  expect(out).not.toMatch(WORKFLOW_COMMAND);
  expect(JSON.parse(out).metrics[0].name).toBe(`${HOSTILE_NAME} b ${HOSTILE_NAME} opsPerSec`);
  let written = "";
  const context = { ...createProcessContext([]), out: (text: string) => void (written = text) };
  withSanitizedOutput(context, true).out(HOSTILE_NAME);
  expect(written).toBe(HOSTILE_NAME);
});

test("tables, errors and histories on the terminal contain no control characters", async () => {
  const commandLines = [
    ["gate", "baseline", file("base.json")],
    ["gate", "compare", file(`absent ${HOSTILE_NAME.replace("\0", "")}`), file("head.json")],
    ["gate", "history", "--db", file("runs.sqlite"), "--add", file("base.json")],
    ["gate", "history", "--db", file("runs.sqlite")],
    ["engines", "--engines", HOSTILE_NAME],
    ["hlog", file(HOSTILE_NAME.replace("\0", ""))],
    [HOSTILE_NAME],
  ];
  for (const args of commandLines) {
    const { out, err } = await cli(...args);
    expect(out + err).not.toBe("");
    expect(out + err, args.join(" ")).not.toMatch(CONTROL_CHARACTER);
  }
});

test("a report escapes the name in its page, CSV files and histogram logs", async () => {
  const { exit, err } = await cli("report", file("base.json"), "--out", file("report"));
  expect(exit, err).toBe(0);
  const read = (name: string) => fs.readFileSync(path.join(file("report"), name), "utf8");
  const page = read("report.html");
  expect([page.includes("<img src=x"), CONTROL_CHARACTER.exec(page)?.[0]]).toEqual([
    false,
    undefined,
  ]);
  for (const name of ["rows.csv", "intervals.csv", "medians.csv"]) {
    expect(read(name)).toContain("'=1+1");
    expect(read(name), name).not.toMatch(/(?:^|[,;])"?=/m);
  }
  const [log] = fs.readdirSync(path.join(file("report"), "histograms")).filter((name) => {
    return name.endsWith(".hlog");
  });
  const header = read(path.join("histograms", log!)).split("\n").slice(0, 3);
  expect(header[2]).toMatch(/^#\[Histogram log format/);
  expect(header.join("")).not.toMatch(CONTROL_CHARACTER);
});
