import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { hashSource } from "../../../bench/system/source-hash.ts";

test("the hash changes with the source, but not with line endings or other files", () => {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-source-"));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  fs.mkdirSync(path.join(root, "engines/lsm"), { recursive: true });
  const hashWith = (name: string, text: string) => {
    fs.writeFileSync(path.join(root, name), text);
    return hashSource(root);
  };
  const original = hashWith("engines/lsm/a.ts", "one\n");
  expect(hashWith("engines/lsm/a.ts", "one\r\n")).toBe(original);
  expect(hashWith("engines/lsm/FORMAT.md", "text")).toBe(original);
  expect(hashWith("engines/lsm/a.ts", "two\n")).not.toBe(original);
});
