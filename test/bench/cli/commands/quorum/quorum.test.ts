// Tests `ringbench quorum`: its JSON document, its table and recommendation, its report, and the
// inputs that it rejects. In the document, `advice` is the recommended setting, `nearest` the
// closest setting if none qualifies, and `leftOut` lists the skipped levels. A row's `withLoss` is
// measured while the nodes or data centres in `withLoss.of` are cut off, and `promisesFresh` is
// whether its read and write quorums always overlap.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { QuorumRow } from "../../../../../reports/model/commands/quorum.ts";
import { quorumSchema } from "../../../../../reports/model/commands/quorum.ts";
import { parseResult } from "../../../../../reports/stored/read.ts";
import { createSharingCli } from "./sharing-cli.ts";

const cli = createSharingCli();

const TWO_REPLICAS = ["--n", "2", "--operations", "600", "--latency", "lnkd-disk"];

interface SweepAnswer {
  readonly factors: Readonly<Record<string, string | number>>;
  readonly rows: readonly QuorumRow[];
}

/** A small workload for clusters that span data centres, where each run takes seconds. */
/** The engine is not the subject, and `memory` is the cheapest to simulate. */
const SMALL = "--engine memory --operations 1000 --records 200 --clients 24 --seed 5".split(" ");

let dir = "";
beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-sweep-"));
});
afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

describe("a sweep over quorums", () => {
  test("reports the CPU cost of each setting when it runs in real time", async () => {
    const few = ["--n", "1", "--operations", "100", "--records", "100"];
    const { exit, out } = await cli("quorum", ...few, "--target", "process", "--json");
    expect(exit).toBe(0);
    const [row] = JSON.parse(out).rows;
    expect(row.costs.cpuNs).toBeGreaterThan(0);
    if (process.platform === "linux") expect(row.costs).toHaveProperty("engineCpuNs");
  });

  test("across data centres, covers each level and the level pairs with local reads", async () => {
    const topology = ["--dc", "a:3,b:3,c:3", "--wan", "10ms"];
    const { exit, out } = await cli("quorum", ...topology, ...SMALL, "--json");
    expect(exit).toBe(0);
    const document = JSON.parse(out);
    expect(document).toMatchObject({
      centres: { a: 3, b: 3, c: 3 },
      wanMs: 10,
      leftOut: [],
      partial: false,
      advice: null,
    });
    const rows = new Map<string, QuorumRow>(
      document.rows.map((row: QuorumRow) => [
        row.level ?? `${row.readLevel} ${row.writeLevel}`,
        row,
      ]),
    );
    expect([...rows.keys()]).toEqual([
      ...["ONE", "TWO", "THREE", "QUORUM", "LOCAL_ONE", "LOCAL_QUORUM", "EACH_QUORUM", "ALL"],
      ...["LOCAL_QUORUM EACH_QUORUM", "LOCAL_QUORUM QUORUM"],
    ]);
    const guaranteedFresh = ["QUORUM", "EACH_QUORUM", "ALL", "LOCAL_QUORUM EACH_QUORUM"];
    for (const [level, row] of rows) {
      expect([level, row.promisesFresh]).toEqual([level, guaranteedFresh.includes(level)]);
      // While all nodes are up, a QUORUM write reaches every data centre before it is acknowledged.
      const isFresh = row.promisesFresh === true || level === "LOCAL_QUORUM QUORUM";
      expect(Object.keys(row.centres!)).toEqual(["a", "b", "c"]);
      for (const { clients, reads, staleReads } of Object.values(row.centres!)) {
        expect(clients).toBe(8);
        expect(reads).toBeGreaterThan(150);
        expect([level, staleReads > 0]).toEqual([level, !isFresh]);
      }
      expect(row.staleForMs === undefined).toBe(isFresh);
      // A read from the local data centre takes less than the one-way WAN delay.
      const isLocal = /ONE|TWO|THREE|LOCAL/.test(level);
      expect([level, row.readLatencyNs.p50 < 10e6]).toEqual([level, isLocal]);
    }
    const getReadP50 = (level: string) => rows.get(level)!.readLatencyNs.p50;
    expect(getReadP50("ONE")).toBeLessThanOrEqual(getReadP50("LOCAL_QUORUM"));
  });

  test("measures staleness during the --survive loss if freshness is not guaranteed", async () => {
    const topology = [
      "--dc",
      "a:3,b:3,c:3",
      "--wan",
      "10ms",
      "--staleness",
      "0",
      "--survive",
      "dc=1",
    ];
    const out = path.join(dir, "loss");
    const run = await cli("quorum", ...topology, ...SMALL, "--json", "--out", out);
    expect(run.exit).toBe(0);
    const { advice, answer, rows } = JSON.parse(run.out);
    expect(advice).toEqual({ level: "QUORUM", r: 5, w: 5 });
    expect([answer.text, ...answer.about].join(" ")).toMatch(
      /^Recommended: QUORUM, at a p99 of .* R=5 .* W=5 of N=9 .* Guaranteed: .*any data cent/,
    );
    const localReadRow = rows.find(({ readLevel: read, writeLevel: write }: QuorumRow) => {
      return read === "LOCAL_QUORUM" && write === "QUORUM";
    });
    expect(localReadRow).toMatchObject({ promisesFresh: false, staleReadFraction: 0 });
    expect(localReadRow.withLoss.of).toEqual(["c"]);
    expect(localReadRow.withLoss.staleReadFraction).toBeGreaterThan(0.05);
    expect(localReadRow.withLoss.staleForMs.max).toBeGreaterThan(100);
    // Levels that fail when a data centre is lost cannot be recommended, nor can pairs that wait
    // for more replicas than QUORUM, so they are not measured.
    expect(rows.length).toBeLessThan(6);
    const page = fs.readFileSync(path.join(out, "report.html"), "utf8");
    const [, headline, detail] = /^(.*?\.) (No other .*)$/.exec(answer.text)!;
    expect(page.replaceAll("&#39;", "'")).toContain(
      `id="verdict"><p class="answer">${headline}</p><p class="detail">${detail}</p>`,
    );
    expect(page).toMatch(
      /<tr class="recommended">\s*<th scope="row"><span class="subject">QUORUM</,
    );
    expect(page).toContain(
      "Required: no stale reads; requests succeed after the loss of any data centre; acknowledged",
    );
    expect(page).not.toContain("a single run does not show the run-to-run variation");
  });

  test("measures only the levels that --read-level and --write-level select", async () => {
    const levels = ["--read-level", "quorum,ONE", "--write-level", "ANY"];
    const { exit, out } = await cli("quorum", ...SMALL, ...levels, "--json");
    expect(exit).toBe(0);
    const pairs = JSON.parse(out).rows.map(({ readLevel, writeLevel, r, w }: QuorumRow) => {
      return [readLevel, writeLevel, r, w];
    });
    expect(pairs).toEqual([
      ["ONE", "ANY", 1, 0],
      ["QUORUM", "ANY", 2, 0],
    ]);
  });

  test("is undecided if there are too few operations to check a requirement", async () => {
    const level = ["--read-level", "ONE", "--write-level", "ONE", "--latency", "lnkd-disk"];
    const runQuorum = (...limits: string[]) =>
      cli("quorum", ...SMALL, ...level, ...limits, "--json");
    const [row] = JSON.parse((await runQuorum()).out).rows;
    const { readLatencyNs: read, writeLatencyNs: write, staleReadFraction } = row;
    for (const { p50, p99, p99Interval } of [read, write]) {
      expect(p99Interval[0]).toBeGreaterThanOrEqual(p50);
      expect(p99Interval[0]).toBeLessThanOrEqual(p99);
      expect(p99Interval[1]).toBeGreaterThanOrEqual(p99);
    }
    const { exit, out } = await runQuorum("--staleness", `${staleReadFraction}`);
    expect(exit).toBe(2);
    expect(JSON.parse(out).answer.text).toMatch(
      /^Undecided: ONE may meet all requirements, but up to /,
    );
  });

  test("names the conflict, and the closest settings, if no setting qualifies", async () => {
    const topology = ["--dc", "a:3,b:3", "--wan", "10ms", "--staleness", "0", "--survive", "dc=1"];
    const run = await cli("quorum", ...topology, ...SMALL);
    expect(run.exit).toBe(1);
    expect(run.out.replace(/\n +/g, " ")).toContain(
      "No level meets all requirements: no measured setting both keeps all acknowledged writes " +
        "and keeps serving during the loss.",
    );
    expect(run.out).toMatch(/^ {2}lost writes in an outage, stale reads +LOCAL_QUORUM .*%$/m);
    expect(run.out).toMatch(
      /^ {2}failed writes in an outage +LOCAL_QUORUM \/ EACH_QUORUM .*never$/m,
    );
    const json = await cli("quorum", ...TWO_REPLICAS, "--write-p99", "0.001", "--json");
    expect(json.exit).toBe(1);
    const document = JSON.parse(json.out);
    expect(document).toMatchObject({ advice: null, nearest: { w: 1 } });
    expect(document.nearest.misses).toEqual([
      expect.stringMatching(/^p99 of writes is .*s, above 1\.00\sµs$/),
    ]);
  });

  test("explains the round trip in a few lines, and lists what one could give up", async () => {
    const asked = "--dc eu:3,us:3 --wan 40ms --p99 20 --staleness 0 --survive dc=1";
    const few = "--operations 300 --records 60 --clients 6";
    const { exit, out } = await cli("quorum", ...`${asked} ${few}`.split(" "));
    expect(exit).toBe(1);
    const lines = out.trimEnd().split("\n");
    const answer = lines.findIndex((line) => line.startsWith("No level meets"));
    expect(lines.slice(answer, answer + 6)).toEqual([
      expect.stringMatching(/: fresh reads need a round trip between data centres \(80\sms\)\.$/),
      "To allow lost writes, add --allow-lost-writes.",
      expect.stringMatching(/^ {2}if you accept +take /),
      expect.stringMatching(/^ {2}lost writes .* stale reads .* LOCAL_.* \d\.\d+\sms +[\d.]+\s%$/),
      expect.stringMatching(/^ {2}slower \w+, failed \w+ in an outage .* 8\d\.\d\sms +never$/),
      expect.stringMatching(/^\S/),
    ]);
    expect(lines.length, out).toBeLessThanOrEqual(25);
    expect(lines.filter((line) => line.length > 100)).toEqual([]);
    expect(out).not.toContain("Recommended");
  });

  test("reports the levels that are impossible, and why others do not qualify", async () => {
    const few = ["--operations", "200", "--records", "100", "--clients", "4"];
    const survey = ["quorum", "--dc", "a:1,b:1", "--wan", "5ms", ...few, "--costs", "none"];
    const plan = await cli(...survey, "--dry-run");
    expect(plan.out).toContain("skipped: level THREE requires 3 replicas, but N is 2");
    const risky = ["--survive", "dc=1", "--allow-lost-writes", "--staleness", "100%"];
    const args = [...survey, "--level", "ONE,LOCAL_QUORUM,ALL", ...risky];
    const { exit, out } = await cli(...args);
    expect(exit).toBe(0);
    expect(out).toMatch(
      /^Recommended: ONE, .*\n.* it is the smallest quorum within 5 % of the lowest latency/m,
    );
    expect(out.match(/recommended/gi)).toEqual(["Recommended"]);
    expect(out).toMatch(/^ONE +ONE +\* /m);
    const verbose = (await cli(...args, "--verbose")).out;
    expect(verbose).toMatch(/run-to-run variation is unknown/);
    expect(verbose).toMatch(/^ +stale .*\nreads +writes +reads +in a +in b /m);
    expect(verbose).toMatch(/^ONE +ONE \* .*^Recommended: ONE, /ms);
    expect(verbose).toContain("No operation failed and no write was lost.");
    expect(verbose).toContain("ALL: requests can fail while a data centre is down");
  });

  test("answers once for each combination of the listed values", async () => {
    const out = path.join(dir, "lists");
    const sizes = ["--records", "100", "--operations", "300", "--latency", "lnkd-disk"];
    const lists = ["--n", "1,2", "--clients", "2", "--value", "100,1KiB"];
    const runQuorum = (...extraArgs: string[]) =>
      cli("quorum", ...sizes, ...lists, "--p99", "1min", ...extraArgs);
    const run = await runQuorum("--json", "--out", out);
    expect(run, run.err).toMatchObject({ exit: 0 });
    const { answers } = quorumSchema.parse(JSON.parse(run.out)) as { answers: SweepAnswer[] };
    expect(answers.map(({ factors, rows }) => [factors, rows.length])).toEqual([
      [{ n: 1, valueBytes: 100 }, 1],
      [{ n: 1, valueBytes: 1024 }, 1],
      [{ n: 2, valueBytes: 100 }, 4],
      [{ n: 2, valueBytes: 1024 }, 4],
    ]);
    const { rows, answer, config } = parseResult(
      fs.readFileSync(path.join(out, "result.json"), "utf8"),
    );
    expect(rows.map(({ valueBytes }) => valueBytes)).toEqual(
      answers.flatMap(({ factors, rows }) => rows.map(() => factors.valueBytes)),
    );
    expect(rows.at(-1)!.factors).toEqual({ n: 2, valueBytes: 1024, r: 2, w: 2 });
    expect(answer!.about[3]).toMatch(/^n 2, valueBytes 1024: Recommended: R=/);
    expect(config).toMatchObject({ n: ["1", "2"], value: ["100", "1KiB"], clients: "2" });
    const text = (await runQuorum()).out
      .split(/^(?:! |\d+ notes?: )/m)[0]!
      .trimEnd()
      .split("\n");
    expect(text.slice(-5).map((line) => line.trim().split(/ {2,}/).slice(0, 2))).toEqual([
      ["n", "valueBytes"],
      ...[1, 2].flatMap((n) => [100, 1024].map((bytes) => [`${n}`, `${bytes}`])),
    ]);
  });

  test("rejects invalid flags before anything runs", async () => {
    for (const [args, text] of [
      [["--latency", "wann"], "wan"],
      [["--workload", "write-reads"], "write-read"],
      [["--survive", "1"], "use nodes=K"],
      [["--survive", "nodes=2"], "less than --n"],
      [["--target", "sime"], "sim"],
      [["--n", "0"], "--n"],
      [["--n", "1,0"], "--n"],
      [["--value", "100,1KB,x"], "--value"],
      [["--latency", "mine,1.csv"], "mine,1.csv"],
      [["--target", "process"], "--latency is not supported on target process"],
      [["--predict"], "--operations has no effect with --predict"],
      [["--wan", "10ms"], "--dc eu:3,us:3"],
      [["--survive", "dc=1"], "less than --n"],
      [["--read-level", "ANY"], "--read-level ANY: level ANY is valid only for writes"],
      [["--write-level", "QUORRUM"], "QUORUM"],
      [["--write-level", "THREE"], "level THREE requires 3 replicas"],
      [["--dc", "a:3,a:3"], "a is listed twice"],
      [["--dc", "a:3,b:3", "--latency", "wan"], "cannot be combined with --dc; use --wan"],
      [["--dc", "a=3,b=3"], "use the form eu:3"],
      [["--dc", "a,b"], "such as --wan 40ms, or --wan 0"],
      [["--dc", "a:3,b:3", "--wan", "10"], "as 200ms"],
      [["--dc", "a,b", "--wan", "0", "--survive", "dc=2"], "less than the number of data cent"],
    ] as const) {
      const { exit, out, err } = await cli("quorum", ...TWO_REPLICAS, ...args);
      expect({ exit, out }).toEqual({ exit: 64, out: "" });
      expect(err).toContain(text);
    }
  });
});
