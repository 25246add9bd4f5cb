import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { Environment } from "../../../reports/model/result.ts";
import { findResultFolder } from "../../../scripts/publish-results/result-folders.ts";
import { makeResult } from "../../reports/fixture.ts";

function prepare(partial: boolean) {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-measured-"));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  const result = makeResult([], { partial });
  const find = (over: Partial<Environment> = {}, text = "file", software = "code") => {
    const environment = { ...result.environment, ...over };
    return findResultFolder(root, "ycsb", text, { environment, software });
  };
  const { out } = find();
  fs.mkdirSync(out, { recursive: true });
  fs.writeFileSync(path.join(out, "result.json"), JSON.stringify(result));
  return { find, out };
}

test("a finished result is found again, also after a commit of other files", () => {
  const { find, out } = prepare(false);
  const found = find({ gitCommit: "abc", loadAverage: 9 });
  expect(found).toMatchObject({ out, result: { partial: false }, hasOthers: false });
});

test("a result of another machine, file or code is not used", () => {
  const { find, out } = prepare(false);
  for (const found of [find({ cores: 99 }), find({}, "edited"), find({}, "file", "other")]) {
    expect(found).toMatchObject({ result: undefined, hasOthers: true });
    expect(found.out).not.toBe(out);
  }
});

test("an interrupted experiment has no result, and resumes at its own commit", () => {
  const { find, out } = prepare(true);
  expect(find()).toMatchObject({ out, result: undefined });
  expect(find({ gitCommit: "abc" }).out).not.toBe(out);
});
