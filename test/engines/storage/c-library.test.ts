import fs from "node:fs";
import { expect, test } from "vitest";
import {
  callWithoutHugePages,
  discardPages,
  measureResidentBytes,
} from "../../../engines/storage/c-library.ts";
import { hasProc } from "../../skips/skips.ts";

const MIB = 2 ** 20;

test.skipIf(!hasProc())("only the touched pages of a buffer are resident (needs /proc)", () => {
  const bytes = new Uint8Array(new SharedArrayBuffer(64 * MIB));
  // If the allocator reuses memory that an earlier test freed, it touches every page to clear it.
  discardPages(bytes);
  bytes.fill(1, 0, 16 * MIB);
  // A huge page at each end may be resident as a whole.
  expect(measureResidentBytes(bytes)).toBeGreaterThanOrEqual(16 * MIB);
  expect(measureResidentBytes(bytes)).toBeLessThanOrEqual(20 * MIB);
  discardPages(bytes);
  expect(measureResidentBytes(bytes)).toBeLessThanOrEqual(4 * MIB);
});

test.skipIf(!hasProc())("huge pages are off only during the call (needs /proc)", () => {
  const read = () =>
    /^THP_enabled:\s*(\d)/m.exec(fs.readFileSync("/proc/self/status", "utf8"))?.[1];
  const before = read();
  // Kernels before 5.0 lack the field.
  expect(callWithoutHugePages(read)).toBe(before && "0");
  expect(read()).toBe(before);
});
