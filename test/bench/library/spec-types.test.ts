import { execFileSync } from "node:child_process";
import path from "node:path";
import { assertType, test } from "vitest";
import { z } from "zod";
import { CHOOSE_FIELDS } from "../../../bench/methods/choose/questions/spec.ts";
import { QUORUM_FIELDS } from "../../../bench/methods/quorum/spec.ts";
import type { ExperimentSpec } from "../../../bench/public.ts";
import { fileSchema } from "../../../bench/spec/file.ts";
import { expectRecorded } from "../../support/recorded.ts";
import { generateCommandTypes, generateExperimentTypes, type Schema } from "./generate-types.ts";

// These assertions are checked by tsc, not at run time.
assertType<ExperimentSpec>({ engine: ["lsm", { name: "lsm", compress: [true, false] }], seed: 1 });
// @ts-expect-error: there is no such setting.
assertType<ExperimentSpec>({ workload: { name: "workloada", record: 1 } });
// @ts-expect-error: there is no such durability.
assertType<ExperimentSpec>({ durability: "fsync" });

test.each([
  ["spec-types.ts", generateExperimentTypes(z.toJSONSchema(fileSchema, { io: "input" }) as Schema)],
  [
    "command-types.ts",
    generateCommandTypes({ choose: CHOOSE_FIELDS.all, quorum: QUORUM_FIELDS.all }),
  ],
])("%s matches the declarations that validate specs", (name, input) => {
  const file = path.resolve("bench/library", name);
  const biome = path.resolve("node_modules/@biomejs/biome/bin/biome");
  const args = [biome, "format", `--stdin-file-path=${file}`];
  expectRecorded(file, execFileSync(process.execPath, args, { input, encoding: "utf8" }));
});
