import { expect, test } from "vitest";
import {
  formatAnswerLines,
  splitSentences,
  wrapText,
} from "../../../../reports/text/layout/wrap.ts";

test.each([
  ["not if the text fits", "twenty characters ok", ["twenty characters ok"]],
  ["after a sentence", "It works. So, it is done", ["It works.", "  So, it is done"]],
  ["after a clause", "It works, and so it is done", ["It works,", "  and so it is done"]],
  ["not very early", "No. It takes a lot of time", ["No. It takes a lot", "  of time"]],
  ["not before a number or %", "It is about level 95 % ok", ["It is about", "  level 95 % ok"]],
  ["not in an interval", "It was ahead (0.9 to 1.1)", ["It was ahead", "  (0.9 to 1.1)"]],
  [
    "not in a command",
    "Try `ringbench run a.yaml` now",
    ["Try", "  `ringbench run a.yaml`", "  now"],
  ],
  ["not in a long word", "x".repeat(30), ["x".repeat(30)]],
])("a line ends %s", (_, text, lines) => {
  expect(wrapText(text, 20, "  ")).toEqual(lines);
});

test("each sentence of an answer begins a line, and all lines of the first are bold", () => {
  const sentences = splitSentences("It was ahead, by 1.04 times. Try again.");
  expect(formatAnswerLines(sentences, 20)).toEqual([
    [{ text: "It was ahead,", style: "bold" }],
    [{ text: "  by 1.04 times.", style: "bold" }],
    "Try again.",
  ]);
});

test("the dot of a checkout ends no sentence", () => {
  const sentences = ["bbolt is faster than bbolt@..", "bbolt@. is slower."];
  expect(splitSentences(sentences.join(" "))).toEqual(sentences);
});
