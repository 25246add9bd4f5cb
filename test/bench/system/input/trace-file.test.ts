import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { afterAll, describe, expect, test } from "vitest";
import { loadTrace, readTrace } from "../../../../bench/system/input/trace-file.ts";
import { parseTrace } from "../../../../workloads/traces/parse-trace.ts";
import { listOperations } from "../../../workloads/traces/list-operations.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-trace-file-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));

function save(...parts: (string | Uint8Array)[]): string {
  const file = path.join(dir, "trace");
  fs.writeFileSync(file, Buffer.concat(parts.map((part) => Buffer.from(part))));
  return file;
}

/** Longer than a chunk, with characters of several bytes across the ends of chunks. */
const ROW_COUNT = 20_000;
const TEXT = Array.from({ length: ROW_COUNT }, (_, i) => `set,€€€€€€€${i},${1000 + i}\n`).join("");
const EXPECTED = listOperations(parseTrace(Buffer.from(TEXT)));

describe.each([
  ["gzip", (text: string) => gzipSync(text)],
  ["zstd", (text: string) => zstdCompressSync(text)],
])("a trace compressed with %s", (name, compress) => {
  const archive = compress(TEXT);

  test("may consist of several parts", async () => {
    const file = save(compress(TEXT.slice(0, 1000)), compress(TEXT.slice(1000)));
    expect(listOperations(readTrace(file))).toEqual(EXPECTED);
    expect((await loadTrace(file)).notes).toEqual([]);
  });

  test("is read up to its last complete line if it is truncated", () => {
    const trace = readTrace(save(archive.subarray(0, Math.floor(0.9 * archive.length))));
    expect(trace.length).toBeGreaterThan(ROW_COUNT / 2);
    expect(listOperations(trace)).toEqual(EXPECTED.slice(0, trace.length));
    expect(trace.notes[0]).toContain("the archive is truncated");
    expect(() => readTrace(save(archive.subarray(0, 6)))).toThrow("the archive is truncated");
  });

  test("has a note if other data follows it", () => {
    expect(readTrace(save(archive, Buffer.alloc(1e6))).notes).toEqual([
      "trace: the data after the end of the archive is ignored",
    ]);
  });

  test("is rejected if it is damaged, or has a malformed line", () => {
    const damaged = save(archive.subarray(0, 4), Buffer.alloc(100, 0xff));
    expect(() => readTrace(damaged)).toThrow(`is a damaged ${name} archive`);
    expect(() => readTrace(save(compress(`${TEXT}x\n${TEXT}`)))).toThrow("line 20001: expected 3");
  });
});

test("a long trace may be UTF-8 with a byte-order mark, or UTF-16", () => {
  for (const encoding of ["utf8", "utf16le"] as const) {
    const file = save(Buffer.from(`\ufeff${TEXT}`, encoding));
    expect(listOperations(readTrace(file))).toEqual(EXPECTED);
  }
});

test("an invalid byte is named by its line, but half a last character is a cut-off line", () => {
  const invalid = save(TEXT, "get,", Buffer.of(0xe9), ",1\n");
  expect(() => readTrace(invalid)).toThrow("line 20001 has an invalid byte");
  const trace = readTrace(save("op,size,key\nget,1,a\nget,1,b", Buffer.of(0xe2, 0x82)));
  expect([trace.length, ...trace.notes]).toEqual([1, expect.stringContaining("line 3 is left")]);
});

test("an empty file is named as such", () => {
  expect(() => readTrace(save(""))).toThrow("the file contains no operations; it is empty");
});

test("loading reports its progress, and stops when it is aborted", async () => {
  const controller = new AbortController();
  const counts: number[] = [];
  const onProgress = (count: number) => {
    counts.push(count);
    controller.abort(new Error("interrupted"));
  };
  const loading = loadTrace(save(gzipSync(TEXT)), { signal: controller.signal, onProgress });
  await expect(loading).rejects.toThrow("interrupted");
  expect(counts).toEqual([expect.toSatisfy((count) => count > 0 && count < ROW_COUNT)]);
});

test("the last row of a truncated archive is left out even if it looks complete", () => {
  const stored = gzipSync("set,a,100\nset,b,100\n", { level: 0 });
  const file = save(stored.subarray(0, stored.indexOf("b,100") + "b,1".length));
  expect(listOperations(readTrace(file))).toEqual(["set a 100"]);
});
