import { expect, test } from "vitest";
import {
  escapeControlCharacters,
  escapeMarkdownBlock,
  escapeMarkdownLine,
  escapeMarkup,
  toSingleLine,
} from "../../../../reports/text/layout/plain-text.ts";

test("control characters are escaped, and toSingleLine joins lines", () => {
  expect(escapeControlCharacters("a\x1b[2Jb\x9b\x7f\u202ec\n\td\r\ne\rf")).toBe(
    "a\\u001b[2Jb\\u009b\\u007f\\u202ec\n\td\ne\\rf",
  );
  expect(toSingleLine("a\r\n\n::error::b\u2028c")).toBe("a ::error::b c");
  expect(escapeControlCharacters("µ – 你好 👩\u200d💻 é")).toBe("µ – 你好 👩\u200d💻 é");
});

test("escaped JSON parses to the same value", () => {
  const value = { "a\x9b": ["\x1b\x7f\u202e\u2028\uffff\r\n", "##["] };
  for (const indent of [0, 2]) {
    const text = escapeControlCharacters(JSON.stringify(value, null, indent));
    expect(text).not.toMatch(/[^\n -~]/);
    expect(JSON.parse(text)).toEqual(value);
  }
});

test("special characters of Markdown and HTML are escaped", () => {
  expect(escapeMarkdownLine("<b>*a*</b>\n`b` | [c](d) _e_ ~f~ $g$ & \\")).toBe(
    "&lt;b&gt;\\*a\\*&lt;/b&gt; \\`b\\` \\| \\[c\\](d) \\_e\\_ \\~f\\~ \\$g\\$ &amp; \\\\",
  );
  const escapedBlocks = ["# a", "- a", "12. a", "3) a", "=== a", "\n    a", "-5 %"].map(
    escapeMarkdownBlock,
  );
  expect(escapedBlocks).toEqual(["\\# a", "\\- a", "12\\. a", "3\\) a", "\\=== a", "a", "\\-5 %"]);
  expect(escapeMarkup(`<a href="x" title='y'>\0&`)).toBe(
    "&lt;a href=&quot;x&quot; title=&#39;y&#39;&gt;\\u0000&amp;",
  );
});
