import fs from "node:fs";
import { expect, test } from "vitest";
import { METRICS } from "../../reports/analysis/metrics/metrics.ts";

test("docs/concepts/statistics.md lists every measured metric with all its aliases", () => {
  const page = fs.readFileSync(
    new URL("../../docs/concepts/statistics.md", import.meta.url),
    "utf8",
  );
  const rows = page.split("## Metrics")[1]!.split("\n");
  const listed = rows
    .filter((row) => row.startsWith("| `"))
    .flatMap(
      (row) =>
        row
          .split("|")
          .slice(1, 3)
          .join()
          .match(/(?<=`)[\w./]+(?=`)/g)!,
    );
  const measured = METRICS.filter(({ computedBy }) => computedBy === undefined);
  const names = measured.flatMap(({ name, aliases }) => [name, ...aliases]);
  expect(listed.toSorted()).toEqual([...names, "stats.NAME", "steps.NAME.STATISTIC"].toSorted());
});
