import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { fitModel } from "../../../../../bench/addons/trace/model/fit.ts";
import { generateTrace } from "../../../../../bench/addons/trace/model/generate.ts";
import { formatModel, parseModel } from "../../../../../bench/addons/trace/model/model.ts";
import { readModel } from "../../../../../bench/addons/trace/model/reader.ts";
import { isModelFile } from "../../../../../bench/system/input/model-file.ts";
import { readModelSize } from "../../../../../bench/system/input/trace-source.ts";
import { parseTrace } from "../../../../../workloads/traces/parse-trace.ts";
import { OperationKind } from "../../../../../workloads/workload.ts";
import { fuzz } from "../../../../support/fuzz.ts";
import { buildTrace, drawSkewed, readKey } from "./synthetic-traces.ts";

const KINDS = [OperationKind.read, OperationKind.update, OperationKind.scan];

function buildNamedTrace(name: string, firstId: number, length = 5000) {
  return buildTrace(length, (i, random) => {
    const id = firstId + drawSkewed(random, 900);
    return [`${name}:${id}`, KINDS[i % 3]!, 1 + random.nextBelow(500)];
  });
}

const model = fitModel(buildNamedTrace("alice@example.com", 4_111_000));
const text = formatModel(model);

test("a model has no key of its trace, and does not change if all keys are renamed", () => {
  expect(text).not.toMatch(/alice|example|4111/);
  expect(text.replace(/"\w+":|"ringbench-trace-model"/g, "")).toMatch(/^[-\d.e,[\]{}\s]+$/);
  expect(formatModel(fitModel(buildNamedTrace("bobby@invalid.org", 7_333_000)))).toBe(text);
  const generated = generateTrace(model, { operations: 100, seed: 1 });
  expect(readKey(generated, 0)).toMatch(/^k+[0-9a-f]+$/);
});

test("a model takes a few kB, and is read back unchanged", () => {
  expect(text.length).toBeLessThan(5000);
  expect(parseModel(text)).toEqual(model);
});

const edit = (changes: object) => JSON.stringify({ ...model, ...changes });

test.each([
  ["is cut off", text.slice(0, 500), "not valid JSON"],
  ["is other JSON", "null", "not a model"],
  ["is newer", edit({ version: 3, more: 1 }), "version 3, and this ringbench reads 2; upgrade"],
  ["has an unknown field", edit({ "\u001b[2J": 1 }), "the file has an unknown field; write"],
  ["lacks a field", edit({ actions: undefined }), '"actions" is invalid'],
  ["has a huge count", edit({ keys: 1e15 }), '"keys" is invalid'],
  ["has another length", edit({ operations: 9000 }), 'but "operations" is 9000'],
  ["has other keys", edit({ keys: 5 }), '"keys" and "reuse" add up to'],
  ["has unordered distances", edit({ reuse: model.reuse.toReversed() }), "do not rise"],
  ["has too few tiers", edit({ keySizes: [[[8, 1]]] }), "expected 6 tiers"],
  ["has writes without sizes", edit({ writtenSizes: [] }), '"writtenSizes" is empty'],
  ["has scans without lengths", edit({ scanLengths: [] }), '"scanLengths" is empty'],
])("a file that %s is refused", (_, damaged, message) => {
  expect(() => parseModel(damaged)).toThrow(message);
});

test("every model that is accepted can be drawn from", () => {
  fuzz({
    samples: [Buffer.from(formatModel(fitModel(buildNamedTrace("a", 0, 60))))],
    rejectionCodes: ["WORKLOAD_VALUE"],
    accepts: (input) => {
      const parsed = parseModel(Buffer.from(input).toString());
      return generateTrace(parsed, { operations: 200, seed: 1 }).length === 200;
    },
  });
});

test("a model file is told from a trace, also as an editor saves it", () => {
  const dir = mkdtempSync(join(tmpdir(), "ringbench-model-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const save = (name: string, content: string | Buffer) => {
    writeFileSync(join(dir, name), content);
    return join(dir, name);
  };
  const edited = `\ufeff${JSON.stringify(model, undefined, 4).replaceAll("\n", "\r\n")}`;
  const attachment = save("model.txt", Buffer.from(edited, "utf16le"));
  expect(isModelFile(attachment)).toBe(true);
  const size = { operations: model.operations, records: model.keys };
  expect(readModel(formatModel(model)).size).toEqual(size);
  expect(readModelSize(attachment)).toEqual(size);
  expect(isModelFile(save("trace.csv", "{user}:1,GET,10,1,8\n"))).toBe(false);
  expect(isModelFile(join(dir, "missing.json"))).toBe(false);
  const cut = save("cut.json", "{");
  expect(isModelFile(cut)).toBe(true);
  expect(() => readModelSize(cut)).toThrow(`${cut}: trace model: the file is not valid JSON`);
});

test("a model of version 1 is drawn from as before, with a note on what it may lack", () => {
  const rows = Array.from(
    { length: 200 },
    (_, i) => `${i % 3 ? "get" : "set"},k${(i * i) % 37},9\n`,
  );
  const { leftOutShare: _, ...fitted } = fitModel(
    parseTrace(Buffer.from(`op,key,size\n${rows.join("")}`)),
  );
  const old = parseModel(JSON.stringify({ ...fitted, version: 1 }));
  expect(generateTrace(old, { operations: 40, seed: 1 }).kinds.join("")).toBe(
    "0000011110000000000100011000000000101101",
  );
  expect(generateTrace(old, { operations: 40, seed: 1 }).notes.join()).toContain(
    "only the strings",
  );
});
