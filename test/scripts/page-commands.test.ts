import fs from "node:fs";
import { expect, test } from "vitest";
import { adaptToMachine, findPageCommands, RESULT_PAGES } from "../../scripts/page-commands.ts";

/** A docs page. A rival is an external program that benchmarks another store, as db_bench does. */
const PAGE = `## One
    ringbench engines --rival "/a/rival --engine=redb" \\
        --db-bench --db-bench-cache same --json   # a remark
    ringbench sim --seeds 3
    ringbench engines --suite faults
### Two
Text with ringbench engines in it.
    ringbench ycsb load --dir data
`;

test("benchmark commands are found with their headings, and adapted to the machine", () => {
  const [first, second, ...others] = findPageCommands(PAGE);
  expect([first!.heading, second!.heading, others]).toEqual(["One", "Two", []]);
  const bare = { rivals: undefined, hasDbBench: false, dataDir: "d" };
  expect(adaptToMachine(first!.args, bare)).toEqual({
    args: ["engines"],
    missing: ["the rival programs", "db_bench"],
  });
  expect(adaptToMachine(first!.args, { ...bare, rivals: "r", hasDbBench: true }).args).toEqual([
    ...["engines", "--rival", "r/rival --engine=redb"],
    ...["--db-bench", "--db-bench-cache", "same"],
  ]);
  expect(adaptToMachine(second!.args, bare).args).toEqual(["ycsb", "load", "--dir", "d"]);
});

test.each(RESULT_PAGES)("every publishable command in %s is found", (file) => {
  const page = fs.readFileSync(file, "utf8");
  const lines = page.match(/^ {4}ringbench (?:engines|choose|quorum|ycsb) (?!--suite faults)/gm);
  expect(findPageCommands(page)).toHaveLength(lines?.length ?? 0);
});

test.each(["docs/results/engines.md", "docs/results/cluster.md"])("%s is published", (file) => {
  expect(RESULT_PAGES).toContain(file);
  expect(findPageCommands(fs.readFileSync(file, "utf8"))).not.toEqual([]);
});
