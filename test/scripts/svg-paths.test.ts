import { expect, test } from "vitest";
import { shortenPaths } from "../../scripts/svg-paths.ts";

test("straight lines become steps between rounded points, and curves stay absolute", () => {
  const svg = '<path x="1.26" d="M10.04 20L10.26 18.5L10.48 -1Q1.26 2 3 4L5 6ZM7 8L9 9"/>';
  expect(shortenPaths(svg)).toBe(
    '<path x="1.26" d="M10 20l0.3 -1.5 0.2 -19.5Q1.3 2 3 4L5 6ZM7 8l2 1"/>',
  );
});
