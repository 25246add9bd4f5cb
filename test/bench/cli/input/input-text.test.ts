// Tests the decoding of input files. Every encoding and line ending that editors and spreadsheets
// write yields the intended text, and invalid bytes are rejected with their line.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { readInput } from "../../../../bench/system/input/input-file.ts";
import { cli } from "../run-cli.ts";

let dir: string;

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-text-"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

function writeFile(name: string, ...parts: (string | Buffer)[]): string {
  const file = path.join(dir, name);
  fs.writeFileSync(file, Buffer.concat(parts.map((part) => Buffer.from(part))));
  return file;
}

const TEXT = "title: Zürich\nseed: 5 €\n";
const UTF16_LE = Buffer.from(TEXT, "utf16le");
const UTF16_BE = Buffer.from(UTF16_LE).swap16();

describe("readInput", () => {
  test.for<[string, ...(string | Buffer)[]]>([
    ["UTF-8", TEXT],
    ["UTF-8 with a byte-order mark", "\ufeff", TEXT],
    ["UTF-16 LE with a byte-order mark", Buffer.from([0xff, 0xfe]), UTF16_LE],
    ["UTF-16 BE with a byte-order mark", Buffer.from([0xfe, 0xff]), UTF16_BE],
    ["CRLF line endings", TEXT.replaceAll("\n", "\r\n")],
    ["CR line endings", TEXT.replaceAll("\n", "\r")],
  ])("decodes %s", ([name, ...parts]) => {
    expect(readInput(writeFile(name, ...parts))).toBe(TEXT);
  });

  test("returns an empty string for an empty file", () => {
    expect(readInput(writeFile("empty"))).toBe("");
  });

  test.for<[string, number, ...(string | Buffer)[]]>([
    ["latin1", 2, "a\r\nb ", Buffer.from("ü", "latin1")],
    ["latin1 with CR line endings", 3, "a\r\r", Buffer.from([0xe9])],
    ["a zero byte", 2, "a\nbc\0"],
    ["a truncated character", 1, "a", Buffer.from([0xe2, 0x82])],
    ["UTF-16 without a byte-order mark", 1, UTF16_LE],
    ["gzip", 1, Buffer.from([0x1f, 0x8b, 8, 0])],
  ])("rejects %s with the line and advice", ([name, line, ...parts]) => {
    const file = writeFile(`${name}.txt`, ...parts);
    expect(() => readInput(file)).toThrow(
      `${file} is not UTF-8 text: line ${line} has an invalid byte; save it as UTF-8, or if it ` +
        "is an archive",
    );
  });

  test("rejects half of a UTF-16 character", () => {
    const file = writeFile("half", Buffer.from([0xff, 0xfe, 65]));
    expect(() => readInput(file)).toThrow("is not UTF-16LE text: line 1");
  });
});

test("check-history rejects latin1 keys instead of merging them into one key", async () => {
  const formatEvent = (type: string, key: string) =>
    `{"process":0,"type":"${type}","f":"write","key":"${key}","value":1}\n`;
  const text = ["é", "è"]
    .map((key) => formatEvent("invoke", key) + formatEvent("ok", key))
    .join("");
  const file = writeFile("keys.jsonl", Buffer.from(text, "latin1"));
  const { exit, err } = await cli(
    "check-history",
    file,
    "--model",
    "register",
    "--format",
    "jsonl",
  );
  expect(err).toContain("is not UTF-8 text: line 1 has an invalid byte");
  expect(exit).toBe(64);
});
