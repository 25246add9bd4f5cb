import fs from "node:fs";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { syncFiles } from "../../../bench/system/data-files.ts";
import { newDir } from "../cli/new-dir.ts";

afterEach(() => vi.restoreAllMocks());

test("with the two syncs of macOS, the drive's cache is emptied once, after all files", () => {
  const dir = newDir();
  for (const name of ["a", "b", "c"]) fs.writeFileSync(path.join(dir, name), name);
  const syncs: string[] = [];
  vi.spyOn(fs, "fdatasyncSync").mockImplementation(() => syncs.push("full"));
  syncFiles(dir, (descriptor) => syncs.push(fs.readFileSync(descriptor, "utf8")));
  expect(syncs.pop()).toBe("full");
  expect(syncs.sort()).toEqual(["a", "b", "c"]);
});
