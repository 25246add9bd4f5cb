// Tests the decoding of input files. Every encoding and line ending that editors and spreadsheets
// write yields the intended text, and invalid bytes are rejected with their position.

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
    ["UTF-16 LE without a byte-order mark", UTF16_LE],
    ["UTF-16 BE without a byte-order mark", UTF16_BE],
    ["CRLF line endings", TEXT.replaceAll("\n", "\r\n")],
    ["CR line endings", TEXT.replaceAll("\n", "\r")],
  ])("decodes %s", ([name, ...parts]) => {
    expect(readInput(writeFile(name, ...parts))).toBe(TEXT);
  });

  test("returns an empty string for an empty file", () => {
    expect(readInput(writeFile("empty"))).toBe("");
  });

  test.for<[string, string, ...(string | Buffer)[]]>([
    [
      "latin1",
      "line 2 has the byte 0xfc at position 6",
      "a\r\nb \ufffd",
      Buffer.from("ü", "latin1"),
    ],
    [
      "latin1 with CR line endings",
      "line 3 has the byte 0xe9 at position 1",
      "a\r\r",
      Buffer.from([0xe9]),
    ],
    ["zero bytes", "line 1 has the byte 0x00 at position 4", "abc\0"],
    [
      "a truncated character",
      "line 1 has the byte 0xe2 at position 2",
      "a",
      Buffer.from([0xe2, 0x82]),
    ],
  ])("rejects %s with the position and advice", ([name, position, ...parts]) => {
    const file = writeFile(`${name}.txt`, ...parts);
    const advice =
      "save it as UTF-8, or convert it from its current encoding, " +
      "for example: iconv -f WINDOWS-1252";
    expect(() => readInput(file)).toThrow(`${file} is not UTF-8: ${position}; ${advice}`);
  });

  test.for<[string, string, Buffer]>([
    ["gzip", "gunzip", Buffer.from([0x1f, 0x8b, 8, 0])],
    ["Zstandard", "unzstd", Buffer.from([0x28, 0xb5, 0x2f, 0xfd, 4])],
    ["a spreadsheet", "save the sheet as CSV UTF-8", Buffer.from("PK\x03\x04")],
    ["half of a UTF-16 character", "UTF-16LE", Buffer.from([0xff, 0xfe, 65])],
  ])("recognises and rejects %s", ([name, message, bytes]) => {
    expect(() => readInput(writeFile(name, bytes))).toThrow(message);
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
  expect(err).toContain("is not UTF-8: line 1 has the byte 0xe9");
  expect(exit).toBe(64);
});
