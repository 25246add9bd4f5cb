// Plans an experiment from lines of YAML, for engines with fixed capabilities: all of them, except
// that `lmdb` and `null` are missing some.

import os from "node:os";
import { planRuns } from "../../../bench/plan/plan.ts";
import { parseExperiment } from "../../../bench/spec/experiment-file.ts";
import type { Capabilities } from "../../../engines/engine.ts";
import { LOGGED_CAPABILITIES } from "../../../engines/storage/record.ts";

const ALL = LOGGED_CAPABILITIES;

const ENGINES = new Map<string, Capabilities>([
  ["lsm", ALL],
  ["hashlog", ALL],
  ["memory", ALL],
  ["lmdb", { ...ALL, durability: ["memory", "group"] }],
  ["null", { ...ALL, persistent: false }],
]);

export async function planned(...lines: readonly string[]) {
  return planRuns(parseExperiment(lines.join("\n")), ENGINES, os.tmpdir());
}
