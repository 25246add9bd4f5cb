// Tests `ringbench quorum --predict`: its JSON document, its table, and the inputs that it rejects.
// The prediction uses the WARS model of Probabilistically Bounded Staleness (PBS), whose four legs
// are the one-way latencies of a write (W), its acknowledgement (A), a read (R) and its response
// (S). "lnkd-ssd" and "lnkd-disk" are the PBS paper's fits of LinkedIn's latencies.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { z } from "zod";
import type { predictionSchema } from "../../../../../reports/model/commands/quorum.ts";
import { cli } from "../../run-cli.ts";

const FEW_SAMPLES = ["--samples", "20000"];
const VALID_ROWS = ["W", "A", "R", "S"].flatMap((leg) => [
  `${leg},0,1`,
  `${leg},0.9,2`,
  `${leg},1,9`,
]);

let dir = "";
beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-quorum-"));
});
afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

function writeLatencyFile(name: string, rows: readonly string[]): string {
  const file = path.join(dir, name);
  fs.writeFileSync(file, `${["leg,quantile,latencyMs", ...rows].join("\n")}\n`);
  return file;
}

async function predict(...argv: string[]): Promise<z.infer<typeof predictionSchema>> {
  const { exit, out, err } = await cli("quorum", "--predict", "--json", ...argv);
  expect({ exit, err }).toEqual({ exit: 0, err: "" });
  return JSON.parse(out);
}

describe("the JSON document", () => {
  test("has a row for each R and W, with exactly the documented fields", async () => {
    const document = await predict("--latency", "lnkd-ssd", "--n", "3", ...FEW_SAMPLES);
    expect(document).toMatchObject({ latency: "lnkd-ssd", seed: 1, samples: 20_000 });
    expect(document.rows.map(({ n, r, w }) => [n, r, w])).toEqual(
      [1, 2, 3].flatMap((r) => [1, 2, 3].map((w) => [3, r, w])),
    );
    for (const row of document.rows) {
      expect(Object.keys(row)).toEqual([
        "n",
        "r",
        "w",
        "readP999Ms",
        "writeP999Ms",
        "pConsistentAtZero",
        "t999Ms",
        "withinVersions",
      ]);
    }
  });

  test("is the same for the same seed, and defaults to N = 3 and seed 1", async () => {
    const args = ["--latency", "lnkd-disk", ...FEW_SAMPLES];
    const first = await predict(...args);
    expect(await predict(...args, "--n", "3", "--seed", "1")).toEqual(first);
    expect((await predict(...args, "--seed", "2")).rows).not.toEqual(first.rows);
  });

  test("follows the schema that --schema prints", async () => {
    const { exit, out } = await cli("quorum", "--predict", "--schema");
    expect(exit).toBe(0);
    const schema = JSON.parse(out);
    const document = await predict(...FEW_SAMPLES);
    expect(Object.keys(document).sort()).toEqual(schema.required.sort());
    expect(Object.keys(document.rows[0]!).sort()).toEqual(
      schema.properties.rows.items.required.sort(),
    );
  });
});

test("the table shows the sampled model next to the closed-form probabilities", async () => {
  const { exit, out, err } = await cli(
    "quorum",
    "--predict",
    "--latency",
    "lnkd-disk",
    ...FEW_SAMPLES,
  );
  expect({ exit, err }).toEqual({ exit: 0, err: "" });
  expect(out).toMatch(/lnkd-disk .*N = 3/);
  expect(out).toContain("20,000 samples, seed 1");
  // The columns are R, W, read latency, write latency, P(t=0), t, and the probability of reading
  // one of the last 1, 2, 3 and 10 versions.
  expect(out).toMatch(
    /^1 {2}1 +0\.655 +10\.9 +4[34]\.\d\d +5\d\.\d +33\.33 +55\.56 +70\.37 +98\.27$/m,
  );
  expect(out).toMatch(/^3 {2}3 +4\.113 +111\.3 +100 +0 +100 +100 +100 +100$/m);
});

test("only a certain outcome is shown as 100 %, and a near-certain one as >99.99", async () => {
  const zeros = ["W", "A", "R", "S"].flatMap((leg) => [`${leg},0,0`, `${leg},0.5,0`, `${leg},1,0`]);
  const file = writeLatencyFile("zero.csv", zeros);
  const { rows } = await predict("--latency", file, "--n", "3", "--samples", "1000");
  for (const { pConsistentAtZero, t999Ms } of rows) {
    expect({ pConsistentAtZero, t999Ms }).toEqual({ pConsistentAtZero: 1, t999Ms: 0 });
  }
  const largeClusterArgs = ["--latency", "lnkd-ssd", "--n", "11", "--samples", "1000"];
  const { out } = await cli("quorum", "--predict", ...largeClusterArgs);
  expect(out).toMatch(/^5 +6 .* >99\.99$/m);
  expect(out).toMatch(/^6 +6 .* 100$/m);
  const row = (await predict(...largeClusterArgs)).rows.find(({ r, w }) => r === 1 && w === 1);
  expect(row).toMatchObject({ withinVersions: { 1: expect.closeTo(1 / 11) } });
});

test("--latency accepts a file of measured latencies instead of a model", async () => {
  const file = writeLatencyFile("measured.csv", VALID_ROWS);
  const { description, rows } = await predict("--latency", file, "--n", "2", ...FEW_SAMPLES);
  expect(description).toBe("measured, one-way latencies");
  expect(rows.length).toBe(4);
  for (const { readP999Ms, writeP999Ms } of rows) {
    expect(readP999Ms).toBeGreaterThan(2);
    expect(writeP999Ms).toBeLessThan(18);
  }
});

describe("invalid usage exits with 64 and a one-line error", () => {
  test.each([
    [["--latency", "lnkd-sd"], /unknown model "lnkd-sd"; did you mean "lnkd-ssd"\?/],
    [["--latency", "no/such.csv"], /cannot read no\/such.csv: no such file/],
    [["--n", "0"], /--n "0" must be at least 1/],
    [["--n", "26"], /--n "26" must be at least 1 and at most 25/],
    [["--n", "2.5"], /--n "2.5" is not an integer/],
    [["--samples", "10"], /--samples "10" must be at least 1000/],
    [["--samples", "1e12"], /--samples "1e12" must be/],
    [["--read-level", "ONE"], /--read-level has no effect with --predict/],
    [["--seed", "-1"], /--seed "-1" must be at least 0/],
  ])("%j", async (argv, message) => {
    const { exit, out, err } = await cli("quorum", "--predict", ...argv);
    expect({ exit, out }).toEqual({ exit: 64, out: "" });
    expect(err).toMatch(message);
    expect(err.trimEnd()).not.toContain("\n");
  });

  test.each([
    ["negative.csv", VALID_ROWS.with(1, "W,0.9,-2"), /negative\.csv: line 3: .*negative/],
    ["missing.csv", VALID_ROWS.with(4, "A,0.9,"), /missing\.csv: line 6: .*missing/],
    [
      "unsorted.csv",
      VALID_ROWS.with(7, "R,0.9,0.5"),
      /unsorted\.csv: line 9: .*less than the previous/,
    ],
    ["nan.csv", VALID_ROWS.with(10, "S,0.9,NaN"), /nan\.csv: line 12: .*not a number/],
  ])("%s is rejected with the number of the invalid line", async (name, rows, message) => {
    const { exit, out, err } = await cli(
      "quorum",
      "--predict",
      "--latency",
      writeLatencyFile(name, rows),
    );
    expect({ exit, out }).toEqual({ exit: 64, out: "" });
    expect(err).toMatch(message);
    expect(err.trimEnd()).not.toContain("\n");
  });
});
