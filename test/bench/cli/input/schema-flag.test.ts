// Tests that every command with `--json` has a schema and prints it. All other CLI tests check
// their output against these schemas (see check-output.ts).

import { expect, test } from "vitest";
import { DOCUMENTS } from "../../../../reports/model/commands/documents.ts";
import { readCommandSurface } from "../../../promises/surface.ts";
import { checkOutput } from "../check-output.ts";
import { cli } from "../run-cli.ts";

test("DOCUMENTS lists exactly the commands that have --json", async () => {
  const commands = Object.entries(await readCommandSurface());
  const withJson = commands.filter(([, flags]) => flags.includes("--json")).map(([name]) => name);
  const listed = Object.keys(DOCUMENTS).filter((name) => !name.includes(" --"));
  expect(listed.toSorted()).toEqual(withJson.toSorted());
});

test.each([
  ["gate compare", "verdict"],
  ["gate ab", "base"],
  ["charts", "files"],
  ["cluster start", "pid"],
])("%s --schema needs no argument, and allows additional fields", async (command, field) => {
  const { exit, out, err } = await cli(...command.split(" "), "--schema");
  expect({ exit, err }).toEqual({ exit: 0, err: "" });
  const schema = JSON.parse(out);
  expect(schema.required).toContain(field);
  expect(schema.additionalProperties).toBeUndefined();
});

test("checkOutput rejects an unknown field or a wrong type", () => {
  const check = (document: object) => () => {
    checkOutput(["gate", "calibrate", "--json"], `${JSON.stringify(document)}\n`);
  };
  const metric = { name: "p99", runs: 5, variationPercent: 2, smallestSlowdownPercent: {} };
  expect(check({ metrics: [metric] })).not.toThrow();
  expect(check({ metrics: [{ ...metric, unit: "ns" }] })).toThrow("unknown fields .metrics[].unit");
  expect(check({ metrics: [{ ...metric, runs: "5" }] })).toThrow("metrics[0].runs");
});
