import fs from "node:fs";
import { expect, test } from "vitest";
import { findPageCommands, RESULT_PAGES } from "../../../scripts/publish-results/page-commands.ts";

const PAGE = `## One
    ringbench engines --title "two words" \\
        --repeat 3 --json   # a remark
    ringbench sim --seeds 3
    ringbench engines --suite faults
### Two
Text with ringbench engines in it.
    ringbench quorum --n 3
`;

test("benchmark commands are found with their headings", () => {
  expect(findPageCommands(PAGE)).toEqual([
    { heading: "One", args: ["engines", "--title", "two words", "--repeat", "3"] },
    { heading: "Two", args: ["quorum", "--n", "3"] },
  ]);
});

test.each(RESULT_PAGES)("every publishable command in %s is found", (file) => {
  const page = fs.readFileSync(file, "utf8");
  const lines = page.match(/^ {4}ringbench (?:engines|choose|quorum|ycsb) (?!--suite faults)/gm);
  expect(findPageCommands(page)).toHaveLength(lines?.length ?? 0);
});

test.each(["docs/results/quorums.md", "docs/results/cluster.md"])("%s is published", (file) => {
  expect(RESULT_PAGES).toContain(file);
  expect(findPageCommands(fs.readFileSync(file, "utf8"))).not.toEqual([]);
});
