// Advice for a flag that one measuring command has and another lacks. The reasons are in
// docs/reference/features.md.

import {
  ADVISED_SETTINGS,
  type AdvisedSetting,
  nameSetting,
} from "../../../reports/text/advice.ts";

/** The columns and the flags of the table in features.md. */
const COMMANDS = ["run", "engines", "choose", "start", "quorum"];
const FEATURE_FLAGS = [
  ...["--workload", "--trace", "--benchmarks", "--rate", "--speed", "--time"],
  ...["--nodes", "--store", "--rival", "--shard", "--deadline"],
];

/** Earlier releases had these flags, only to give this advice. */
const REFUSALS: Readonly<Record<string, string>> = {
  "choose --ttl":
    "no engine expires keys; model expiry as deletes of the oldest records, such as " +
    "--inserts 10% --deletes 10%",
  "start --keep":
    "its workloads insert records, so a kept store would have to be reloaded; for those " +
    "without inserts, use `ringbench engines --suite ycsb --benchmarks " +
    "workloada,workloadb,workloadc,workloadf --keep DIR`",
};

export function explainFlagOfOtherCommand(command: string, flag: string): string | undefined {
  const advice = command === "run" ? suggestExperimentKey(flag) : REFUSALS[`${command} ${flag}`];
  if (advice !== undefined) return advice;
  if (!COMMANDS.includes(command) || !FEATURE_FLAGS.includes(flag)) return undefined;
  return `docs/reference/features.md says what to use with ${command} instead`;
}

/** The reports of earlier releases advise flags that `run` takes only as keys. */
function suggestExperimentKey(flag: string): string | undefined {
  const settings = Object.keys(ADVISED_SETTINGS) as AdvisedSetting[];
  const setting = settings.find((each) => `--${each}` === flag);
  const key = setting && nameSetting({ command: "run" }, setting);
  return key && `set \`${key}\` in the experiment file, or \`${setting}\` in a saved command`;
}
