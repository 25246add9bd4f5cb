import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { resultSchema } from "../../../../reports/model/result.ts";
import { createFakeExecutor } from "../../../support/fake-executor.ts";
import { withOneDataSet } from "../one-data-set.ts";
import { cli, cliWith } from "../run-cli.ts";

afterEach(() => void vi.restoreAllMocks());

test("start runs one comparison per listed value, and labels its rows and answers", async () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-start-lists-"));
  try {
    const args = ["--engines", "memory", "--seconds", "1", "--quorum-operations", "0"];
    const outcome = await cliWith(
      withOneDataSet(createFakeExecutor()),
      "start",
      ...args,
      "--clients",
      "1,3",
      "--out",
      path.join(dir, "out"),
    );
    expect(outcome, outcome.err).toMatchObject({ exit: 0 });
    expect(outcome.out.match(/^clients \d:$/gm)).toEqual(["clients 1:", "clients 3:"]);
    const text = fs.readFileSync(path.join(dir, "out", "result.json"), "utf8");
    const { rows, choices, config, experiment } = resultSchema.parse(JSON.parse(text));
    const expectedNames = ["1", "3"].flatMap((clients) => {
      return ["a", "b", "c", "d", "e", "f"].map(
        (letter) => `workload${letter}, clients ${clients}`,
      );
    });
    expect(Object.keys(choices!)).toEqual(expectedNames);
    expect([...new Set(rows.map(({ benchmark }) => benchmark))]).toEqual(expectedNames);
    for (const { benchmark, concurrency } of rows) {
      expect(benchmark).toContain(`clients ${concurrency}`);
    }
    expect(config.clients).toEqual([1, 3]);
    expect(experiment).toMatchObject({ start: { clients: ["1", "3"] } });
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
});

test("start rejects --keep, and suggests the command that supports it", async () => {
  const outcome = await cli("start", "--keep", "stores");
  expect(outcome).toMatchObject({
    exit: 64,
    err: expect.stringMatching(/inserts.*engines --suite/),
  });
});
