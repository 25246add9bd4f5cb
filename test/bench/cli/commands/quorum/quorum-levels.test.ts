// Tests `quorum` with levels on shared clusters, and the commands that lead to it.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { AnomalyCounts } from "../../../../../bench/staleness/anomaly-counts.ts";
import type { BarChart } from "../../../../../reports/page/chart-spec.ts";
import { reportCharts } from "../../../../../reports/page/report-page.ts";
import { parseResult } from "../../../../../reports/stored/read.ts";
import { createFakeExecutor, type FakeOptions } from "../../../../support/fake-executor.ts";
import { cli, cliWith } from "../../run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-levels-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

const LATENCIES_NS: Readonly<Record<string, number>> = { ONE: 1e6, QUORUM: 1.5e6, ALL: 3e6 };
const getLatencyNs = ({ cluster }: PlannedRun) => LATENCIES_NS[cluster?.read.level ?? "ONE"]!;
const REAL = "--target processes --workload workloada --clients 4 --operations 600";

async function run(line: string, options: FakeOptions = {}) {
  const fake = createFakeExecutor({ opsPerSec: (each) => 4e9 / getLatencyNs(each), ...options });
  const outcome = await cliWith({ executeTrial: fake.executeTrial }, ...line.split(" "));
  const clusters = fake.trials.filter(({ runs }) => runs[0]!.cluster !== undefined);
  return { ...outcome, clusters, text: outcome.out.replaceAll(/\s+/g, " ") };
}

const readResult = (out: string) => parseResult(fs.readFileSync(`${out}/result.json`, "utf8"));

describe("--level", () => {
  test("sets both reads and writes, on one cluster for each engine", async () => {
    const { clusters, out } = await run(
      `quorum ${REAL} --engine lsm,memory --level all,one --json`,
    );
    expect(clusters.map(({ runs }) => runs.map((it) => it.cluster!.write.level).join())).toEqual([
      "ONE,ALL",
      "ONE,ALL",
    ]);
    for (const { rows } of JSON.parse(out).answers) {
      expect(rows).toMatchObject([{ level: "ONE" }, { level: "ALL" }]);
      expect(rows[0].opsPerSec / rows[1].opsPerSec).toBeCloseTo(3);
    }
  });

  test("rotates the order of the levels from round to round", async () => {
    const order: string[] = [];
    const onRun = ({ cluster }: PlannedRun) => void order.push(cluster!.read.level![0]!);
    await run(`quorum ${REAL} --level ONE,QUORUM,ALL`, { onRun });
    const warmup = "OQA".repeat(2);
    const rounds = "OQAQAOAOQ".repeat(2);
    expect(order.join("")).toBe(warmup + rounds);
  });

  test("rotates it from repeat to repeat too, if there is only one round", async () => {
    const order: string[] = [];
    const onRun = ({ cluster }: PlannedRun) => void order.push(cluster!.read.level![0]!);
    await run(`quorum ${REAL} --rate 1k --level ONE,QUORUM,ALL --repeat 2`, { onRun });
    expect(order.join("")).toBe(["OQAOQA", "OQA", "OQAOQA", "QAO"].join(""));
  });

  test.each(["quorum --target process", "engines --suite ycsb --nodes 3"])(
    "is also spelled --consistency in %s",
    async (command) => {
      const plan = (flag: string) =>
        cli(...`${command} ${flag} ONE,ALL --dry-run --json`.split(" "));
      const level = await plan("--level");
      const alias = await plan("--consistency");
      expect(level.out).toContain('"ALL"');
      expect(alias).toEqual(level);
    },
  );

  test.each([
    ["--level ONE --consistency ONE", "are aliases"],
    ["--level ONE --write-level ALL", "remove it, or --write-level"],
    ["--level ANY", "--level ANY"],
    ["--level ONE --repeat 0", "--repeat"],
  ])("rejects %s", async (flags, message) => {
    const outcome = await cli("quorum", ...flags.split(" "));
    expect(outcome).toMatchObject({ exit: 64, err: expect.stringContaining(message) });
  });
});

test("--repeat counts fresh clusters, and --json keeps one row for each setting", async () => {
  const out = path.join(dir, "repeated");
  const outcome = await run(`quorum ${REAL} --level ONE,ALL --repeat 3 --json --out ${out}`);
  expect(new Set(outcome.clusters.map(({ runs }) => runs[0]!.seed)).size).toBe(3);
  expect(JSON.parse(outcome.out).rows).toHaveLength(2);
  const { rows } = readResult(out);
  expect(rows.map((row) => `${row.cluster!.level} ${row.run} ${row.operations}`)).toEqual(
    ["ONE", "ALL"].flatMap((level) => [1, 2, 3].map((repeat) => `${level} ${repeat} 600`)),
  );
  expect(new Set(rows.map(({ rounds }) => rounds!.cluster)).size).toBe(3);
});

test("the terminal and the report show the same values for a setting with a client", async () => {
  const out = path.join(dir, "client");
  const opsPerSec = ({ cluster }: PlannedRun) => (cluster!.fanOut === "r" ? 7770 : 4000);
  const limits = "--p99 0.8 --staleness 100%";
  const line = `quorum ${REAL} --engine lsm,memory --level ONE,ALL ${limits} --out ${out}`;
  const staleness = { ...new AnomalyCounts(["dc"], 0).toStaleness(0), reads: 300 };
  const { text } = await run(line, { opsPerSec, amendRow: (row) => ({ ...row, staleness }) });
  expect(text).toMatch(
    /lsm ONE 7\.77 k .* ALL 4\.00 k .*From a further run with a client using fan-out r/,
  );
  const chart = reportCharts([readResult(out)]).find(({ id }) => id === "levels-1-throughput");
  const bar = {
    label: "lsm ONE · with a client using fan-out r and hedging",
    value: expect.closeTo(7770, 0),
  };
  expect((chart as BarChart).bars[0]).toMatchObject(bar);
});

test("an interrupt keeps the repeats that were complete", async () => {
  const out = path.join(dir, "interrupted");
  const onRun = ({ repeat }: PlannedRun) => void (repeat === 2 && process.emit("SIGINT"));
  const { exit, text } = await run(`quorum ${REAL} --level ONE,ALL --repeat 3 --out ${out}`, {
    onRun,
  });
  expect([exit, text]).toEqual([
    130,
    expect.stringMatching(/ONE ONE 4\.00 k .*only the first runs/),
  ]);
  expect(readResult(out).rows.map(({ partial }) => partial)).toEqual([false, false]);
});

test("the preset has a table for each workload, and its report begins with a chart", async () => {
  const out = path.join(dir, "preset");
  const { text, exit, clusters } = await run(`run levels --out ${out}`);
  expect([exit, clusters.length]).toEqual([0, 9]);
  expect(text.match(/YCSB [A-C] durability group|engine level ops\/s/g)).toEqual(
    [..."ABC"].flatMap((letter) => [`YCSB ${letter} durability group`, "engine level ops/s"]),
  );
  const answer = "In YCSB A, QUORUM takes 1.50 times as long as ONE (1.50 to 1.50)";
  expect(text).toContain(answer);
  expect(text).toMatch(/ALL takes 2\.00 times .*, and fails while a node is down\./);
  expect(text).toMatch(
    /This run cannot rank the engines\. .* These nodes share one machine\. .*--wan/,
  );
  const [, suggested] = /run `ringbench (.*?)`/.exec(text)!;
  expect((await run(`${suggested} --dry-run`)).exit).toBe(0);
  const page = fs.readFileSync(path.join(out, "report.html"), "utf8");
  const positions = [answer, 'id="levels-1-latency"', 'class="level-grid"'].map((part) => {
    return page.indexOf(part, page.indexOf("<main>"));
  });
  expect(positions[0]).toBeGreaterThan(0);
  expect(positions).toEqual(positions.toSorted((a, b) => a - b));
});

describe("a journal", () => {
  test("keeps the clusters that were complete", async () => {
    const line = `quorum ${REAL} --engine lsm,memory --level ONE,ALL --out ${dir}/resumed`;
    const onRun = ({ engine }: PlannedRun) => {
      if (engine === "memory") throw new Error("planted");
    };
    expect((await run(line, { onRun })).err).toContain("to resume");
    const { exit, clusters } = await run(line);
    expect([exit, clusters.map(({ runs }) => runs[0]!.engine)]).toEqual([0, ["memory"]]);
  });
});

describe("engines --nodes", () => {
  const ENGINES = "engines --engines lsm,memory --nodes 3 --workload workloada --records 100";

  test("with several levels names a command with a network, and prints a grid", async () => {
    const { err, out } = await run(`${ENGINES} --level ONE,ALL`);
    expect(err).toMatch(/have no network.*`ringbench quorum --target processes`/);
    expect(out).toMatch(/^YCSB A\n.*^engine +level.*^ALL took 3\.00 times as long as ONE/ms);
  });

  test("with one level has no such notice", async () => {
    expect((await run(`${ENGINES} --level ALL --dry-run`)).err).not.toContain("network");
  });
});

describe("start", () => {
  const START = "start --engines memory --seconds 1 --quorum-operations";

  test("continues, and says why, if the nodes cannot start", async () => {
    const onRun = ({ target }: PlannedRun) => {
      if (target === "processes") throw new Error("no port is free");
    };
    const { exit, err, out } = await run(`${START} 50 --out ${dir}/no-nodes`, { onRun });
    expect(err).toContain("the consistency levels were not measured: no port is free");
    expect([exit, out]).toEqual([0, expect.stringContaining("Engines alone")]);
    expect(readResult(`${dir}/no-nodes`).partial).toBe(false);
  });

  test("has a grid that ignores --engines, shrinks, and can be skipped", async () => {
    const planGrid = async (flags: string) => {
      const out = fs.mkdtempSync(path.join(dir, "start-"));
      const { clusters } = await run(`start --engines null ${flags} --out ${out}`);
      return clusters.flatMap(({ runs }) => runs).filter(({ target }) => target === "processes");
    };
    const full = await planGrid("--seconds 40 --quorum-operations 9");
    const short = await planGrid("--seconds 1 --quorum-operations 9");
    expect([...new Set(full.map(({ engine }) => engine))]).toEqual(["hashlog", "lsm", "memory"]);
    expect(full[0]).toMatchObject({
      clients: 4,
      durability: "group",
      cluster: { repair: "background" },
    });
    expect(short[0]!.workload.seconds).toBeLessThan(full[0]!.workload.seconds! / 2);
    expect(await planGrid("--seconds 1 --quorum-operations 0")).toEqual([]);
  });
});
