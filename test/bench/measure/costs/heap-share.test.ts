import { expect, test } from "vitest";
import { HeapShare } from "../../../../bench/measure/costs/heap-share.ts";

test("the pages of a shrunken heap count as the heap's until the process returns them", () => {
  const share = new HeapShare();
  expect(share.update(50, 88)).toBe(50);
  expect(share.update(26, 88)).toBe(50);
  expect(share.update(26, 100)).toBe(50);
  expect(share.update(26, 90)).toBe(40);
  expect(share.update(26, 30)).toBe(26);
});
