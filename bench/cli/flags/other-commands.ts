// Advice for a flag that one measuring command has and another lacks. The reasons are in
// docs/reference/features.md.

import {
  ADVISED_SETTINGS,
  type AdvisedSetting,
  nameSetting,
} from "../../../reports/text/advice.ts";

const IN_EXPERIMENT = "use an experiment file (docs/reference/experiments.md)";
const ENGINES = "use `ringbench engines`";
const FIXED_COMPARISON = "its comparison is fixed; for your own, use `ringbench choose`";
const FIXED_PLAN = "interrupt it instead; the same command with the same --out resumes it";

/** The advice by command, and then by flags, separated by spaces. */
const ADVICE: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  choose: {
    "--time --operations": "use --seconds for the time of the trials, or --deadline for the total",
    "--key-size --key_size": "use --key",
    "--records": "use --data, the total size of the records",
    "--benchmarks --suite": `use --workload for one workload; for a sequence, ${ENGINES}`,
    "--speed": `its short trials cannot keep the times of a trace; use --rate, or ${ENGINES}`,
    "--rival --db-bench --nodes": `each of its trials reopens the store of the last; ${ENGINES}`,
    "--ttl":
      "no engine expires keys; model expiry as deletes of the oldest records, such as " +
      "--inserts 10% --deletes 10%",
    "--shard": `each round depends on the last; for shards, ${IN_EXPERIMENT}`,
  },
  engines: {
    "--shard": `for shards, ${IN_EXPERIMENT}`,
    "--deadline": FIXED_PLAN,
    "--key": "use --workload mix --property keysize=N",
    "--updates --inserts --scans --deletes --scan-length --skew":
      "use `ringbench choose`, or --workload mix with its properties (docs/reference/workloads.md)",
  },
  quorum: {
    "--speed": `use --rate; for the times of a trace, ${IN_EXPERIMENT}`,
    "--store": `use --target cassandra://HOST:PORT; for other databases, ${IN_EXPERIMENT}`,
    "--shard": IN_EXPERIMENT,
    "--rival": `another program has no replicas; ${ENGINES}`,
    "--trace --benchmarks": "use --workload",
    "--deadline": FIXED_PLAN,
  },
  run: {
    "--workload --trace --benchmarks": "set `workload` in the experiment file",
    "--deadline": FIXED_PLAN,
  },
  "ycsb run": {
    "--batch --multi-get --misses --scan-mode": `it runs only what YCSB does; ${ENGINES}`,
    "--key-shape": "YCSB has its own keys; use `ringbench choose`",
  },
  start: {
    "--workload --trace --rate --store --deadline": FIXED_COMPARISON,
    "--batch --multi-get --misses --key-shape --scan-mode": FIXED_COMPARISON,
    "--keep":
      "its workloads insert records, so a kept store would have to be reloaded; for those " +
      "without inserts, use `ringbench engines --suite ycsb --benchmarks " +
      "workloada,workloadb,workloadc,workloadf --keep DIR`",
    "--benchmarks --speed --rival --nodes": `its comparison is fixed; for your own, ${ENGINES}`,
  },
};

export function explainFlagOfOtherCommand(command: string, flag: string): string | undefined {
  const all = Object.entries(ADVICE[command] ?? {});
  const name = flag.split("=")[0]!;
  const advice = all.find(([flags]) => flags.split(" ").includes(name))?.[1];
  return advice ?? (command === "run" ? suggestExperimentKey(name) : undefined);
}

/** The reports of earlier releases advise flags that `run` takes only as keys. */
function suggestExperimentKey(flag: string): string | undefined {
  const settings = Object.keys(ADVISED_SETTINGS) as AdvisedSetting[];
  const setting = settings.find((each) => `--${each}` === flag);
  const key = setting && nameSetting({ command: "run" }, setting);
  return key && `set \`${key}\` in the experiment file, or \`${setting}\` in a saved command`;
}
