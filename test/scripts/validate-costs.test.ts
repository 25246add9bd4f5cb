import { expect, test } from "vitest";
import { formatTables, type MeasuredCase } from "../../scripts/validate-costs/tables.ts";

const LOAD = { engine: "lsm", workload: "workloada", valueBytes: 100, clients: 8, r: 2, w: 2 };

function createCase(simulated: number, real: readonly number[], group: object = LOAD) {
  const toRounds = (values: readonly number[]) => {
    return values.map((throughput) => ({ throughput, p50: 1, p99: 1, stale: 0 }));
  };
  const rounds = { simulated: toRounds(real.map(() => simulated)), real: toRounds(real) };
  return { set: "a", group, load: LOAD, ...rounds } satisfies MeasuredCase;
}

test.each([
  ["agrees with real nodes", createCase(60, [70, 50, 60]), "5 % | 10 % | 0 of 1"],
  ["reverses their order", createCase(120, [70, 50, 60]), "55 % | 100 % | 1 of 1"],
  ["reverses an order that one round doubts", createCase(120, [90, 50, 60]), "| 0 of 0"],
  ["differs in more than R and W", createCase(120, [70, 50, 60], {}), "| 0 of 0"],
])("the table of errors has a second setting that %s", (_, second, cells) => {
  const lines = formatTables([createCase(110, [100, 80, 100]), second]);
  expect(lines.find((line) => line.startsWith("| a | throughput"))).toContain(cells);
});
