import { expect, test } from "vitest";
import { sliceBetween } from "./slice-between.ts";

const PAGE = "</p><h1>Title</h1><p>one</p><p>two</p><ul> </ul>";

test("a slice includes its first marker, and ends before the next end marker", () => {
  expect(sliceBetween(PAGE, "<p>", "</p>")).toBe("<p>one");
  expect(sliceBetween(PAGE, "", "Title")).toBe("</p><h1>");
  expect(sliceBetween(PAGE, "two")).toBe("two</p><ul> </ul>");
});

test.each([
  ["<table>", "</p>", "the marker <table> is missing"],
  ["<p>", "</table>", "the marker </table> is missing after <p>"],
  ["<p>", "<h1>", "the marker <h1> is missing after <p>"],
  ["<ul>", "</ul>", "nothing lies between <ul> and </ul>"],
  ["", "</p>", "nothing lies between the beginning and </p>"],
  ["</ul>", undefined, "nothing lies between </ul> and the end"],
])("a slice from '%s' to '%s' fails: %s", (start, end, message) => {
  expect(() => sliceBetween(PAGE, start, end)).toThrow(message);
});
