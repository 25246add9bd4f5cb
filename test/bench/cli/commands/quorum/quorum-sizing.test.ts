// Tests the one answer that `quorum` gives across engines and numbers of nodes. The speeds are
// planted, except where a printed command is run.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { describe, expect, test } from "vitest";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import { sumCentreCounts } from "../../../../../bench/stores/cluster/measured-cluster.ts";
import type { QuorumSizing } from "../../../../../reports/model/commands/quorum.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { parseResult } from "../../../../../reports/stored/read.ts";
import { makeCostProfile } from "../../../../support/cost-profile.ts";
import { createFakeExecutor, type FakeOptions } from "../../../../support/fake-executor.ts";
import { newDir } from "../../new-dir.ts";
import { cli, cliWith } from "../../run-cli.ts";

const CORES = os.availableParallelism();
const SMALL = "--operations 2000 --read-level QUORUM --write-level QUORUM";
const ASKED = "--engine lsm,hashlog --nodes 6,3 --rate 1000 --p99 20";

/** Latencies in ms by `engine nodes`, or by `engine nodes workload`. The default is 100. */
type Latencies = Readonly<Record<string, number>>;

const unwrap = (text: string) => text.replace(/\n +/g, " ");
const countNodes = ({ cluster }: PlannedRun) => sumCentreCounts(cluster!.nodes);

/** The profile's errors are 10 %, and 20 % in p99. */
function plant(latencies: Latencies, options: FakeOptions = {}) {
  const costProfile = { name: "planted", digest: "0", error: makeCostProfile().error };
  return createFakeExecutor({
    latencyNs: (run) => {
      const key = `${run.engine} ${countNodes(run)}`;
      return 1e6 * (latencies[`${key} ${run.workload.name}`] ?? latencies[key] ?? 100);
    },
    amendRow: (row: Row, { cluster }) => {
      return cluster!.costs ? { ...row, cluster: { ...row.cluster!, costProfile } } : row;
    },
    ...options,
  });
}

async function size(line: string, latencies: Latencies, options?: FakeOptions) {
  const args = `quorum ${SMALL} ${line} --json`.split(" ");
  const { exit, out, err } = await cliWith(plant(latencies, options), ...args);
  expect(out, err).not.toBe("");
  const all: QuorumSizing[] = JSON.parse(out).sizing ?? [];
  return { exit, err, all, ...all[0]!, names: all[0]?.engines.map(({ engine }) => engine) };
}

describe("the answer", () => {
  test("has the fewest nodes that meet the limits, although more are faster", async () => {
    const answer = await size(ASKED, { "hashlog 3": 10, "lsm 6": 1, "hashlog 6": 2 });
    expect(answer).toMatchObject({ exit: 0, status: "met", nodes: 3, names: ["hashlog"] });
    expect(answer.text).toMatch(/^Recommended: hashlog on 3 nodes, with QUORUM\. /);
    expect(answer.text).not.toMatch(/less than the model's error/);
  });

  test("compares the nodes of each data centre, at the given durability", async () => {
    const line = "--engine lsm --dc eu,us,ap:3 --wan 0 --nodes 3,6,9 --durability os --rate 1k";
    const levels = new Set<string>();
    const onRun = ({ durability }: PlannedRun) => void levels.add(durability);
    const answer = await size(`${line} --p99 20`, { "lsm 15": 5, "lsm 21": 5 }, { onRun });
    expect(answer).toMatchObject({ exit: 0, nodes: 15, centres: { eu: 6, us: 6, ap: 3 } });
    expect(answer.text).toContain("lsm on 15 nodes (eu 6, us 6, ap 3),");
    expect(answer.confirm!.join(" ")).toMatch(/--dc eu,us,ap:3 .*--durability os --nodes 6 /);
    expect([...levels]).toEqual(["os"]);
  });

  test("says if its reads may be stale", async () => {
    const weak = SMALL.replaceAll("QUORUM", "ONE");
    const { out } = await cliWith(plant({ "lsm 3": 5 }), ...`quorum ${weak} ${ASKED}`.split(" "));
    expect(out).toMatch(/^Recommended: lsm on 3 nodes, with ONE\.\n(.+\n)*Reads may be stale/m);
  });

  test("names no winner within the model's error, and one beyond it", async () => {
    const tie = await size(ASKED, { "lsm 3": 5.9, "hashlog 3": 5 });
    expect(tie.text).toMatch(/^Recommended: lsm or hashlog on 3 nodes/);
    expect(await size(ASKED, { "lsm 3": 6.5, "hashlog 3": 5 })).toMatchObject({
      names: ["hashlog"],
    });
  });

  test("names no winner from a small lead in one real run", async () => {
    const line = `${ASKED} --target processes`;
    expect((await size(line, { "lsm 3": 5.9, "hashlog 3": 5 })).names).toEqual(["lsm", "hashlog"]);
    expect((await size(line, { "lsm 3": 10, "hashlog 3": 5 })).names).toEqual(["hashlog"]);
  });

  test.each([
    ["--rate 200k --clients 16", "--clients"],
    ["--rate 50k --slow 20 --operations 39", "--operations"],
    ["--rate 60k --operations 1000", "--operations"],
  ])("is undecided if the run does not test the rate: %s", async (line, flag) => {
    const costs = path.join(newDir(), "costs.json");
    fs.writeFileSync(costs, JSON.stringify(makeCostProfile({ frameUs: 50, messageUs: 20 })));
    const args = `quorum ${SMALL} ${line} --workload workloadb --staleness 0 --costs ${costs}`;
    const { exit, out } = await cli(...args.split(" "), "--engine", "memory", "--out", newDir());
    const undecided = new RegExp(`^Undecided: .*increase ${flag} for`, "m");
    expect([exit, unwrap(out)]).toEqual([2, expect.stringMatching(undecided)]);
  });

  test("leaves out a tied engine whose p99 is within the model's error of the limit", async () => {
    const { text } = await size(ASKED, { "lsm 3": 15, "hashlog 3": 17.5 });
    expect(text).toMatch(/^Recommended: lsm on 3 nodes/);
  });

  test("says what --allow-lost-writes risks, and shows the p99 during the loss", async () => {
    const args = `quorum ${ASKED} --operations 2000 --survive nodes=1`.split(" ");
    const risky = ["--allow-lost-writes", "--staleness", "100%"];
    const { out } = await cliWith(plant({ "lsm 3": 5 }), ...args, ...risky);
    expect(unwrap(out)).toMatch(
      /^Recommended: (.+\n)+Remove --allow-lost-writes to rule that out\./m,
    );
    expect(out).toMatch(/p99 +an outage\n(.*\n)*lsm +3 .*( +5\.\d+ ms){3}\n/);
    const plan = await cli(...args, "--dry-run");
    expect(plan.out.match(/skipped: R=1 W=3/g)).toHaveLength(1);
  });

  test("gives one reason against each other combination", async () => {
    const out = path.join(newDir(), "out");
    const args = `quorum ${SMALL} ${ASKED} --out ${out}`.split(" ");
    await cliWith(plant({ "lsm 3": 5, "hashlog 3": 10, "lsm 6": 5 }), ...args);
    const { answer } = parseResult(fs.readFileSync(path.join(out, "result.json"), "utf8"));
    expect(answer!.others.toSorted()).toEqual([
      expect.stringMatching(/^hashlog on 3 nodes: .* 100 % higher/),
      expect.stringMatching(/^hashlog on 6 nodes: .*p99 of reads is 100\sms/),
      "lsm on 6 nodes: it has more nodes than needed",
    ]);
  });

  test("is undecided if processes that share cores are too slow", async () => {
    const line = `quorum ${SMALL} --target processes --p99 20 --n ${Math.min(9, CORES)}`;
    const run = (flags: string) => cliWith(plant({}), ...`${line} ${flags}`.split(" "));
    const { exit, out } = await run(`--nodes ${CORES}`);
    expect(exit).toBe(2);
    expect(unwrap(out)).toMatch(/^Undecided: .* cannot be confirmed/m);
    expect(out).not.toContain("meets all");
    expect((await run("--engine lsm,hashlog")).exit).toBe(1);
  });

  test("asks for a limit if there is none", async () => {
    const { out } = await cliWith(plant({}), ...`quorum ${SMALL} --nodes 3,6`.split(" "));
    expect(out).toContain("One answer across engines and nodes needs");
  });

  test.each([
    [5, "lowers the p99 of reads"],
    [9, "changes the p99 of reads"],
    [19, "raises the p99 of reads"],
  ])("says whether hedging helps, with %i ms instead of 10", async (ms, verdict) => {
    const latencyNs = ({ cluster }: PlannedRun) => 1e6 * (cluster!.hedge ? ms : 10);
    const args = "quorum --operations 2000 --hedge off,on".split(" ");
    const { out } = await cliWith(plant({}, { latencyNs }), ...args);
    expect(out).toContain(`At R=2 W=1, hedging ${verdict}`);
    const { hedging } = JSON.parse(
      (await cliWith(plant({}, { latencyNs }), ...args, "--json")).out,
    );
    expect(hedging).toEqual([expect.stringContaining(verdict)]);
  });

  test("is confirmed by comparing counts if one of them has no level", async () => {
    const latencyNs = ({ cluster }: PlannedRun) => {
      return cluster!.read.count === 4 && cluster!.write.count === 2 ? 1e6 : 1e8;
    };
    const args = "quorum --operations 500 --n 5 --nodes 5 --p99 20 --json".split(" ");
    const [{ confirm, about }] = JSON.parse(
      (await cliWith(plant({}, { latencyNs }), ...args)).out,
    ).sizing;
    expect(confirm.join(" ")).toMatch(/^(?!.*-level).* --out results\/confirm-\w+$/);
    expect(about.join()).toContain("compares every R and W");
  });

  test.each([
    [1020, /is overloaded at 1\.10\sk.* needs confirming/],
    [2000, /also keeps up with 1\.10\sk/],
  ])("says whether a capacity of %i covers the model's error", async (capacity, text) => {
    const options = { opsPerSec: () => capacity };
    expect((await size(ASKED, { "lsm 3": 5 }, options)).text).toMatch(text);
  });

  test("is undecided if a short run falls only slightly behind", async () => {
    const amendRow = (row: Row): Row => {
      if (row.loop.kind !== "open") return row;
      const costProfile = { name: "planted", digest: "0", error: makeCostProfile().error };
      const cluster = { ...row.cluster!, costProfile };
      return { ...row, cluster, loop: { ...row.loop, backlog: "growing" } };
    };
    expect(await size(ASKED, {}, { opsPerSec: () => 980, amendRow })).toMatchObject({
      status: "undecided",
      text: expect.stringContaining("increase --operations"),
    });
  });

  test("is given for each workload, and the exit code is 0 only if all are met", async () => {
    const line = `${ASKED} --workload workloada,workloadb`;
    const both = await size(line, { "lsm 3 workloadb": 5, "hashlog 6": 5 });
    expect(both.exit).toBe(0);
    expect(both.all.map(({ factors, nodes }) => [factors, nodes])).toEqual([
      [{ workload: "workloada" }, 6],
      [{ workload: "workloadb" }, 3],
    ]);
    const one = await size(line, { "lsm 3 workloadb": 5, "hashlog 6 workloada": 50 });
    expect(one).toMatchObject({ exit: 1, status: "unmet", nodes: null, names: [] });
    expect(one.text).toMatch(/^Nothing meets all .* closest is hashlog on 6 nodes, with QUORUM/);
  });

  test("follows the table in the output, and opens the result", async () => {
    const out = path.join(newDir(), "out");
    const args = `quorum ${SMALL} ${ASKED} --workload workloada,workloadb --out ${out}`;
    const ran = await cliWith(plant({ "lsm 6": 5 }), ...args.split(" "));
    const first = "workload workloada: Recommended: lsm on 6 nodes, with QUORUM.";
    expect(ran.out.split("\n\n")[1]!.split("\n")[0], ran.out).toBe(first);
    const { answer } = parseResult(fs.readFileSync(path.join(out, "result.json"), "utf8"));
    expect(answer!.about[0]).toContain(first);
    expect(answer!.about.join()).toContain("ringbench quorum --target processes");
  });
});

describe("there is no node count", () => {
  const FAST = { "lsm 3": 5, "lsm 6": 5 };

  test.each([
    ["--nodes 3,6 --p99 20", "without --rate"],
    ["--nodes 3,6 --p99 20 --rate 1000 --costs none", "nodes without costs"],
    ["--nodes 3,6 --p99 20 --rate 1000 --target process", "share one thread"],
  ])("with %s", async (line, reason) => {
    const answer = await size(`--engine lsm ${line}`, FAST);
    expect(answer).toMatchObject({ exit: 0, nodes: null });
    expect(answer.text).toMatch(new RegExp(`^Recommended: lsm, with QUORUM\\..*${reason}`));
  });

  test("if the nodes and the load generator outnumber the cores", async () => {
    const nodes = os.availableParallelism();
    const line = `--engine lsm --n 1 --nodes ${nodes} --rate 1000 --p99 200`;
    const real = await size(`${line} --target processes`, {});
    expect(real).toMatchObject({ nodes: null, text: expect.stringContaining("share") });
    expect(real.err).toContain("and the load generator share");
    expect((await size(line, {})).about.join()).toContain("will give no node count");
  });

  test("and no answer without limits", async () => {
    expect(await size("--nodes 3,6 --rate 1000", FAST)).toMatchObject({ exit: 0, all: [] });
  });
});

test("the printed command confirms the answer on processes", async () => {
  const workload = path.join(newDir(), "my $own 'mix'");
  fs.writeFileSync(workload, "recordcount=20\nreadproportion=0.5\nupdateproportion=0.5\n");
  const asked = "--n 1 --nodes 1,2 --rate 500 --p99 1min --operations 400 --latency lan --seed 7";
  const flags = [...asked.split(" "), "--workload", workload, "--property", "fieldcount=2"];
  const { out } = await cliWith(plant({}), "quorum", ...flags);
  const [, printed] = /^ +ringbench (quorum .*)$/m.exec(out)!;
  const args = execFileSync("sh", ["-c", `printf '%s\\n' ${printed}`], { encoding: "utf8" });
  const confirmed = await cli(...args.trimEnd().split("\n").with(-1, newDir()), "--json");
  // A busy machine may not keep the rate, which is an answer and not an error.
  expect([0, 1, 2], confirmed.err).toContain(confirmed.exit);
  expect(JSON.parse(confirmed.out)).toMatchObject({
    ...{ target: "processes", workload: ".../my $own 'mix'", seed: 7, partial: false },
    rows: [{ n: 1, level: "ONE" }],
  });
}, 60_000);

test.skipIf(os.availableParallelism() < 2)(
  "the combinations of one answer are simulated side by side (needs two cores)",
  async () => {
    const second = Promise.withResolvers<void>();
    // The first run ends only after that of another combination has begun.
    const onRun = (run: PlannedRun) => (countNodes(run) === 3 ? second.promise : second.resolve());
    expect((await size("--nodes 3,6 --p99 200", {}, { onRun })).exit).toBe(0);
  },
);
