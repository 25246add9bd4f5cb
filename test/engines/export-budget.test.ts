import { expect, test } from "vitest";
import { addBudgetComment } from "../../engines/export-budget.ts";

test.each([
  ["ini", "[Version]", /^# .* 2 GiB .*\n# .*\n\n\[Version\]$/],
  ["c", "#include <lmdb.h>", /^\/\/ .* 2 GiB .*\n\/\/ .*\n\n#include/],
  ["go", "package store", /^\/\/ .* 2 GiB /],
  ["rs", "fn open() {}", /^\/\/ .* 2 GiB /],
  ["sh", "#!/bin/sh\ntrue", /^#!\/bin\/sh\n# .* 2 GiB .*\n.*\n\ntrue$/],
  ["json", "{}", /^\{\}$/],
])("an export as .%s names its budget only in a valid comment", (extension, text, expected) => {
  expect(addBudgetComment({ extension, text }, "2 GiB")).toMatch(expected);
});
