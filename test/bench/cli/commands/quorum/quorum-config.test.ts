import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { cli } from "../../run-cli.ts";

test("the config of a result includes the output flags, as in earlier releases", async () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-quorum-config-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true }));
  const out = path.join(dir, "out");
  const save = path.join(dir, "saved.yaml");
  const small = ["--n", "1", "--operations", "100", "--records", "100"];
  await cli("quorum", ...small, "--out", out, "--save", save, "--samples", "10", "--json");
  const { config } = JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8"));
  const paths = { out: ".../out", save: ".../saved.yaml" };
  expect(config).toMatchObject({ n: "1", ...paths, samples: "10", json: true });
});
