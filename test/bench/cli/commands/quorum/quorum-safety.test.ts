// Tests that the `quorum` and `run` commands never make a consistency setting look safer than it
// is. `--survive` names the loss of nodes or data centres that a setting must tolerate. In the
// output, `advice` is the recommended setting, `durableAdvice` the cheapest setting that keeps
// acknowledged writes through that loss, and `answer.about` the sentences that explain the
// recommendation.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { createSharingCli } from "./sharing-cli.ts";

const cli = createSharingCli();

/** The engine is not the subject, and `memory` is the cheapest to simulate. */
const SMALL = "--engine memory --operations 300 --records 60 --clients 6".split(" ");
const LEVEL_ONE = ["--read-level", "ONE", "--write-level", "ONE"];
const THREE_CENTRES = ["--dc", "a:2,b:2,c:2"];
/** The cluster that the prediction assumes. */
const PREDICTED = "--engine memory --conflicts lww --durability os --repair off".split(" ");
const ALLOW_RISKS = ["--allow-lost-writes", "--staleness", "100%"];
const ZERO_DISTANCE = "The data centres are 0 ms apart";

let dir = "";
beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-safety-"));
});
afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

async function runQuorum(...args: string[]) {
  const { exit, out, err } = await cli("quorum", ...args, "--json");
  expect(out, err).not.toBe("");
  return { exit, ...JSON.parse(out) };
}

/** Runs an experiment in virtual time, and returns its output and its report. */
async function runExperiment(name: string, settings: object) {
  const workload = { name: "write-read", records: 60, operations: 300, value: 100 };
  const experiment = { target: "sim", engine: "memory", workload, load: { clients: 6 } };
  const file = path.join(dir, `${name}.json`);
  const folder = path.join(dir, name);
  fs.writeFileSync(file, JSON.stringify({ ...experiment, ...settings }));
  const { exit, out, err } = await cli("run", file, "--out", folder);
  expect(exit, err).toBe(0);
  return { out, page: fs.readFileSync(path.join(folder, "report.html"), "utf8") };
}

describe("a short run with few clients", () => {
  test.each(["1", "4"])(
    "measures the predicted fraction of stale reads with %s clients",
    async (clients) => {
      const sizes = ["--operations", "1000", "--records", "100", "--clients", clients];
      const { exit, rows, warnings } = await runQuorum(
        ...LEVEL_ONE,
        ...sizes,
        ...["--staleness", "0.01", "--costs", "none", ...PREDICTED],
      );
      const [{ staleReadFraction, predictedStaleFraction }] = rows;
      expect(staleReadFraction).toBeGreaterThan(0.2);
      // The tolerance is three standard deviations for 500 reads.
      expect(Math.abs(staleReadFraction - predictedStaleFraction)).toBeLessThan(0.06);
      expect({ exit, warnings }).toEqual({ exit: 1, warnings: undefined });
    },
  );
});

describe("over a slow WAN link", () => {
  test.each([
    [40, SMALL],
    [400, SMALL],
    [400, ["--operations", "64", "--records", "64", "--clients", "64"]],
    [2000, ["--operations", "4000", "--records", "300", "--clients", "3"]],
  ])("reads are stale for up to the link's latency of %i ms: %j", async (wanMs, sizes) => {
    const { rows } = await runQuorum(
      ...THREE_CENTRES,
      "--wan",
      `${wanMs}ms`,
      ...LEVEL_ONE,
      ...sizes,
    );
    const [{ staleForMs, staleReadFraction, pacedRun, availability }] = rows;
    expect(staleForMs?.max).toBeGreaterThan(0.85 * wanMs);
    expect(staleForMs.max).toBeLessThan(1.15 * wanMs);
    // In the paced run, clients pause between requests, so that the run spans 10 WAN round trips.
    expect(pacedRun.elapsedMs).toBeGreaterThan(19 * wanMs);
    expect(staleReadFraction).toBeGreaterThan(0.5);
    expect(availability).toBe(1);
  });

  test("reads are stale for over 65 ms with the `wan` model, whose delay is 75 ms", async () => {
    const { rows } = await runQuorum("--latency", "wan", ...LEVEL_ONE, ...SMALL);
    expect(rows[0].staleForMs.max).toBeGreaterThan(65);
  });

  test("requests that cross the link do not time out", async () => {
    const levels = ["--read-level", "QUORUM", "--write-level", "QUORUM"];
    const { exit, rows } = await runQuorum(...THREE_CENTRES, "--wan", "3s", ...levels, ...SMALL);
    expect(exit).toBe(0);
    expect(rows[0]).toMatchObject({ availability: 1, staleReadFraction: 0, lostUpdates: 0 });
  });

  test("the table shows the maximum staleness, and explains how it was measured", async () => {
    const args = [...THREE_CENTRES, "--wan", "400ms", ...LEVEL_ONE, ...SMALL, "--verbose"];
    const { out } = await cli("quorum", ...args);
    expect(out.replace(/\n +/g, " ")).toMatch(
      /^! To make the runs last 10 round trips between distant .* 6 clients that pause 40\.0\sms/m,
    );
    expect(out).toMatch(/for, p50 +for, max\n.* (3[5-9]\d|40\d)\sms$/m);
  });

  test("an experiment that is too short for the link's latency prints a warning", async () => {
    const cluster = { nodes: { a: 1, b: 1 }, wan: "400ms" };
    const settings = { cluster, keyspace: { n: { a: 1, b: 1 } }, consistency: ["ONE", "ALL"] };
    const { out, page } = await runExperiment("short", settings);
    const warning = /The runs of [^,]*ONE[^,]* lasted fewer than 10 round trips/;
    for (const text of [out, page]) expect(text).toMatch(warning);
  });
});

describe("acknowledged writes when nodes or a data centre are lost", () => {
  const LOSS = [...THREE_CENTRES, "--wan", "20ms", "--survive", "dc=1", ...SMALL];
  const CHEAPEST = { r: 1, w: 3, readLevel: "LOCAL_ONE", writeLevel: "THREE" };

  test("can be lost, so the answer warns and names the cheapest safe setting", async () => {
    const { exit, advice, answer, durable, durableAdvice } = await runQuorum(
      ...[...LOSS, ...ALLOW_RISKS, "--read-p99", "20"],
    );
    expect({ exit, w: advice.w, durable }).toEqual({ exit: 0, w: 1, durable: false });
    expect(durableAdvice).toEqual(CHEAPEST);
    expect(answer.text).toContain("It can lose acknowledged writes.");
    expect(answer.about.join("\n")).toMatch(
      /^The cheapest setting that preserves them is LOCAL_ONE for reads and THREE for writes: /m,
    );
  });

  test.each([[[]], [["--durable"]]])(
    "--survive selects a setting that preserves acknowledged writes: %j",
    async (extraArgs) => {
      const { advice, answer, durable } = await runQuorum(
        ...LOSS,
        "--staleness",
        "100%",
        ...extraArgs,
      );
      expect({ advice, durable }).toEqual({ advice: CHEAPEST, durable: true });
      expect(answer.about).toContain("Acknowledged writes survive the loss of any data centre.");
      expect(answer.others[0]).toMatch(/losing one data centre can lose acknowledged writes$/);
    },
  );

  test("preserving them requires W to exceed the number of lost nodes", async () => {
    const { advice, durable, durableAdvice } = await runQuorum(
      "--survive",
      "nodes=1",
      ...ALLOW_RISKS,
      ...SMALL,
    );
    expect({ advice, durable }).toEqual({ advice: { r: 1, w: 1 }, durable: false });
    expect(durableAdvice).toEqual({ r: 1, w: 2 });
  });

  test("by default, the recommendation keeps them, and has fresh reads", async () => {
    const { advice, durable, answer } = await runQuorum("--survive", "nodes=1", ...SMALL);
    expect({ advice, durable }).toEqual({ advice: { r: 2, w: 2 }, durable: true });
    expect(answer.text).toMatch(/The fastest is R=1 W=2, .*stale \(--staleness allows that\)/);
  });

  test("a safe write level that the flags exclude is not measured", async () => {
    const { exit, rows, answer, durableAdvice } = await runQuorum(
      ...LOSS,
      ...LEVEL_ONE,
      "--durable",
    );
    expect([exit, rows.length, durableAdvice]).toEqual([1, 1, null]);
    expect(answer.about.at(-1)).toContain("No measured setting preserves them");
  });

  test("--durable requires --survive", async () => {
    const { exit, err } = await cli("quorum", "--durable");
    expect(exit).toBe(64);
    expect(err).toContain("add --survive nodes=1 or --survive dc=1");
  });
});

describe("a repeated --survive", () => {
  const LOCAL = ["--wan", "0", "--level", "LOCAL_QUORUM", "--allow-lost-writes", ...SMALL];

  test.each([
    ["nodes=2", "dc=1", 1],
    ["dc=1", "nodes=2", 1],
    ["nodes=2", "nodes=1", 1],
    ["nodes=1", "dc=1", 0],
  ])("requires a setting to survive both %s and %s", async (first, second, expected) => {
    const losses = ["--survive", first, "--survive", second];
    expect((await runQuorum("--dc", "a:3,b:3", ...LOCAL, ...losses)).exit).toBe(expected);
  });

  test("is restored from a saved command and from a result", async () => {
    const file = path.join(dir, "saved.yaml");
    const out = path.join(dir, "saved");
    const losses = ["--survive", "nodes=2", "--survive", "dc=1", "--save", file, "--out", out];
    await runQuorum("--dc", "a:3,b:3", ...LOCAL, ...losses);
    const required = "requests succeed after the loss of any 2 replicas, or any data centre";
    for (const [i, source] of [file, path.join(out, "result.json")].entries()) {
      const again = await cli("run", source, "--out", path.join(dir, `again-${i}`));
      expect(again.out, again.err).toContain(required);
    }
  });
});

describe("warnings about data centres", () => {
  test("an experiment without a distance says so", async () => {
    const settings = { cluster: { nodes: { a: 1, b: 1 } }, consistency: "ONE" };
    const { out, page } = await runExperiment("near", settings);
    for (const text of [out, page]) expect(text).toContain(ZERO_DISTANCE);
  });

  test("a data centre without clients is reported", async () => {
    const sizes = ["--operations", "100", "--records", "10", "--clients", "1"];
    const { warnings } = await runQuorum("--dc", "a:1,b:1", "--wan", "0", ...LEVEL_ONE, ...sizes);
    expect(warnings?.[0]).toMatch(/^There are no clients in b, /);
  });
});

describe("an experiment's recommendation considers the primary quorums PR and PW", () => {
  test.each([
    ["sloppy", { r: 2, w: 2, pr: 2, pw: [1, 2] }, "pw2"],
    ["strict", { r: 1, w: 1, pr: 2, pw: [1, 2] }, "pw2"],
    ["sloppy", { level: "QUORUM", pr: 2, pw: [1, 2] }, "pw2"],
  ])("with %s quorums and %j", async (quorum, consistency, name) => {
    const cluster = { nodes: 4, latency: "lnkd-disk" };
    const settings = { cluster, keyspace: { n: 3, quorum }, consistency };
    const { out } = await runExperiment(`${quorum}-${Object.keys(consistency)[0]}`, settings);
    expect(out).toMatch(
      new RegExp(`: Recommended: [^:]*${name}[^:]* among the settings without stale reads`),
    );
  });
});
