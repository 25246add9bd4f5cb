import { execFileSync } from "node:child_process";
import path from "node:path";
import { assertType, expect, test } from "vitest";
import { z } from "zod";
import { CHOOSE_FIELDS } from "../../../bench/methods/choose/spec.ts";
import { QUORUM_FIELDS } from "../../../bench/methods/quorum/spec.ts";
import type { ExperimentSpec } from "../../../bench/public.ts";
import { fileSchema } from "../../../bench/spec/file.ts";
import { generateTypes, type Schema } from "./generate-types.ts";

// These assertions are checked by tsc, not at run time.
assertType<ExperimentSpec>({ engine: ["lsm", { name: "lsm", compress: [true, false] }], seed: 1 });
// @ts-expect-error: there is no such setting.
assertType<ExperimentSpec>({ workload: { name: "workloada", record: 1 } });
// @ts-expect-error: there is no such durability.
assertType<ExperimentSpec>({ durability: "fsync" });

test("the spec types match the declarations that validate specs", async () => {
  const file = path.resolve("bench/library/spec-types.ts");
  const experiment = z.toJSONSchema(fileSchema, { io: "input" }) as Schema;
  const input = generateTypes(experiment, { choose: CHOOSE_FIELDS.all, quorum: QUORUM_FIELDS.all });
  const biome = path.resolve("node_modules/@biomejs/biome/bin/biome");
  const args = [biome, "format", `--stdin-file-path=${file}`];
  await expect(
    execFileSync(process.execPath, args, { input, encoding: "utf8" }),
  ).toMatchFileSnapshot(file);
});
