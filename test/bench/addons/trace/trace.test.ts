import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { describeTraceTask } from "../../../../bench/addons/trace/describe-file.ts";
import { parseModel } from "../../../../bench/addons/trace/model/model.ts";
import { formatTraceLines } from "../../../../bench/addons/trace/text.ts";
import { renderTracePage } from "../../../../reports/addons/trace/trace-page.ts";
import { traceSchema } from "../../../../reports/model/trace.ts";
import { toPlainText } from "../../../../reports/text/layout/table.ts";
import { cli, fakeCli } from "../../cli/run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-trace-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

function writeTrace(name: string, rows: readonly string[]): string {
  const file = path.join(dir, name);
  fs.writeFileSync(file, ["operation,key,size", ...rows, ""].join("\n"));
  return file;
}

/** Twenty loops over 100 keys of 10 bytes, so a cache of 100 keys hits 95 %. */
const LOOPS = Array.from({ length: 2000 }, (_, i) => `get,secret${1000 + (i % 100)},`);
const loops = writeTrace("loops.csv", LOOPS);

const describeFile = async (file: string, valueBytes?: number) =>
  (await describeTraceTask({ file, valueBytes, modelFile: undefined }, () => {})).document;
const toOneLine = (text: string) => text.replace(/\s+/g, " ");

test("the answer says which commands it excludes", async () => {
  const lines = ["GET", "GET", "XLEN"].map((name, i) => `${i}.0 [0 lua] "${name}" "a"\n`);
  const file = path.join(path.dirname(loops), "streams.log");
  fs.writeFileSync(file, lines.join(""));
  const { out } = await cli("trace", file);
  expect(toOneLine(out)).toMatch(
    /This answer leaves out 33.33 % of the data commands, such as XLEN\. An LRU cache/,
  );
});

test("it answers how much cache is needed, and suggests a command that works", async () => {
  const { exit, out } = await cli("trace", loops);
  expect(exit).toBe(0);
  expect(toOneLine(out)).toContain(
    "An LRU cache needs 100 keys for a hit ratio of 50 %, 100 keys for 90 % and " +
      "100 keys for 95 %. " +
      "Starting empty, no size exceeds 95 %: 5 % of the gets are first accesses.",
  );
  expect(out).toMatch(/values read +unknown\n/);
  expect(out).not.toMatch(/\b0 B/);
  const next = /^next, to replay the trace: ringbench (.*)$/m.exec(out)![1]!.split(" ");
  expect((await fakeCli(...next, "--engines", "null", "--dir", dir)).exit).toBe(0);
});

test("--value gives sizes in bytes, and is named as an assumption", async () => {
  const text = toOneLine(toPlainText(formatTraceLines(await describeFile(loops, 1014), 80)));
  expect(text).toContain("100 keys (100 KiB) for 95 %, if unknown values have 1014 B.");
  expect(text).toContain("Assumed: values of 1014 B (--value) for 100 of 100 keys.");
});

test("the JSON, the report and the model contain no key; a model is not a trace", async () => {
  const out = path.join(dir, "report");
  const model = path.join(out, "model.json");
  const result = await cli("trace", loops, "--json", "--out", out, "--save-model", model);
  expect(result.exit).toBe(0);
  const names = fs.readdirSync(out).sort();
  expect(names).toEqual(["description.json", "model.json", "report.html"]);
  const texts = names.map((name) => fs.readFileSync(path.join(out, name), "utf8"));
  for (const text of texts) expect(text).not.toContain("secret1");
  expect(texts[0]).toBe(result.out);
  expect(() => parseModel(texts[1]!)).not.toThrow();
  expect(traceSchema.parse(JSON.parse(result.out)).model!.sizeBytes).toBe(fs.statSync(model).size);
  expect((await cli("trace", path.join(out, "description.json"))).err).not.toContain("a model");
  expect(await cli("trace", model)).toMatchObject({
    exit: 64,
    err: expect.stringContaining("is a model, not a trace"),
  });
});

test("a bad output path is refused before the trace is read", async () => {
  const file = writeTrace("report.html", ["malformed"]);
  const link = path.join(dir, "link.json");
  fs.symlinkSync(file, link);
  const out = path.join(dir, "unused");
  for (const [flags, problem] of [
    [["--save-model", file], "it is the input"],
    [["--save-model", link], "it is the input"],
    [["--save-model", dir], "it is a directory"],
    [["--save-model", ""], "it has no file name"],
    [["--save-model", path.join(out, "model.json")], "does not exist"],
    [["--save-model", path.join(file, "a", "model.json")], "cannot write --save-model"],
    [["--save-model", path.join(out, "report.html"), "--out", out], "--out writes there"],
    [["--out", dir], "report.html for --out: it is the input"],
    [["--out", out], "line 2"],
  ] as const) {
    const outcome = await cli("trace", file, ...flags);
    expect(outcome).toMatchObject({ exit: 64, err: expect.stringContaining(problem) });
  }
  expect(fs.existsSync(out)).toBe(false);
});

test("Ctrl-C ends it without a file", async () => {
  const model = path.join(dir, "interrupted.json");
  const before = process.listeners("SIGINT");
  const onListener = (event: string | symbol) => {
    if (event !== "SIGINT") return;
    queueMicrotask(() => process.listeners("SIGINT").find((f) => !before.includes(f))!("SIGINT"));
  };
  process.on("newListener", onListener);
  const outcome = await cli("trace", loops, "--save-model", model);
  process.off("newListener", onListener);
  expect(outcome).toMatchObject({ exit: 130, out: "" });
  expect(fs.existsSync(model)).toBe(false);
});

test.each([
  [["set,a,1"], "The trace has no gets"],
  [["get,a,0", "get,b,5"], "No cache that starts empty has a hit"],
  [["set,a,1", "get,a,1"], "1 key (2 B) for 99 %."],
  [["get,a,1", "get,b,1", "get,a,1"], "2 keys (4 B) for a hit ratio of 33.33 %."],
])("the outputs for %j have no invalid number", async (rows, answer) => {
  const document = traceSchema.parse(await describeFile(writeTrace("tiny.csv", rows)));
  const text = toOneLine(toPlainText(formatTraceLines(document, 80)));
  expect(text).toContain(answer);
  const body = /<main>.*<\/main>/s.exec(renderTracePage(document))![0];
  expect(text + body).not.toMatch(/NaN|undefined|null|Infinity|–/);
});

test("MONITOR output shows its pause, its TTLs and what was left out", async () => {
  const file = path.join(dir, "monitor.log");
  const commands = [
    ["00.000000", '"SETEX" "secret1" "2" "abc"'],
    ["00.000101", '"GET" "secret1"'],
    ["00.000200", '"XLEN" "secret2"'],
    ["05.000101", '"GET" "secret1"'],
  ];
  const lines = commands.map(([at, command]) => `17000000${at} [0 127.0.0.1:5000] ${command}\n`);
  fs.writeFileSync(file, lines.join(""));
  const out = path.join(dir, "monitor");
  const text = (await cli("trace", file, "--out", out)).out;
  expect(text).toMatch(/left out \(1 of 4\): XLEN/);
  expect(text).toContain("The longest pause is 5.00 s");
  expect(text).toContain("1 record expired during the trace");
  expect(toOneLine(text)).toContain("50 % of the gets find no record");
  expect(text).toMatch(/--speed 1\n$/);
  const page = fs.readFileSync(path.join(out, "report.html"), "utf8");
  expect(page).toContain('<canvas id="rate"');
  expect(text + page).not.toMatch(/secret\d/);
});

test("names from the file stay text", async () => {
  const name = "<img src=x>\x1b[2J";
  const document = { ...(await describeFile(loops)), file: name, notes: [name] };
  expect(toPlainText(formatTraceLines(document, 100))).not.toContain("\x1b");
  expect(renderTracePage(document)).not.toContain("<img src=x>");
});
