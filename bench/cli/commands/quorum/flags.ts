// The flags and the help of `ringbench quorum`.

import { Command } from "commander";
import { QUORUM_FIELDS } from "../../../methods/quorum/spec.ts";
import { type LatencyModel, PUBLISHED_MODELS } from "../../../staleness/latency-model.ts";
import { refuseOtherFlags } from "../../flags/given-flags.ts";
import { addFields, addSharedFlags, type SharedFlags } from "../../flags/spec-flags.ts";

const formatModelLine = ([name, { description }]: [string, LatencyModel]) =>
  `  ${name.padEnd(9)}  ${description}`;

const EXAMPLE = `
Examples:
  $ ringbench quorum --engine hashlog,lsm --level ONE,QUORUM,ALL --target processes
  $ ringbench quorum --n 3 --latency lnkd-disk --p99 50 --staleness 0.001 --survive nodes=1
  $ ringbench quorum --engine lsm,rocksdb --workload workloada --rate 20k --nodes 3,6 --p99 20
  $ ringbench quorum --dc eu,us --wan 40ms --nodes 3,6 --rate 20k --p99 200
  $ ringbench quorum --reads 70% --rewrites 30% --value 200..4kB --conflicts lww,dvv,linearizable
  $ ringbench quorum --dc main:3,standby:3 --wan 35ms --client-dc main --p99 20
  $ ringbench quorum --dc a:3,b:3,c:3 --wan a-b:2ms,a-c:70ms,b-c:70ms --level QUORUM
  $ ringbench quorum --latency wan --conflicts lww --repair off
  $ ringbench quorum --slow 4 --hedge off,on --rate 5k --p99 20
  $ ringbench quorum --n 5 --target process --engine lsm --workload workloada --out results/quorum
  $ ringbench quorum --dc eu:3,us:3,ap:3 --wan 40ms --staleness 0 --survive dc=1
  $ ringbench quorum --dc eu:3,us:3,ap:3 --wan 40ms --survive dc=1 --survive nodes=2
  $ ringbench quorum --dc eu:3,us:3 --wan 40ms --read-level LOCAL_QUORUM --write-level EACH_QUORUM
  $ ringbench quorum --dc eu:1,us:1,ap:1 --wan 40ms --staleness 0 --target processes
  $ ringbench quorum --target 10.0.0.1:7101 --tls ca.pem,alice.pem,alice-key.pem
  $ ringbench quorum --clients 16,64 --value 100,10KiB --p99 50
  $ ringbench quorum --calibrate --engine lsm
  $ ringbench quorum --predict --latency lnkd-ssd
  $ ringbench quorum --predict --latency measured.csv --seed 7

Real nodes are measured at every R and W, in virtual time unless --target is set. Stale reads are
counted; with --repair off, they are shown next to a prediction where nodes hardly queue.
With --dc, consistency levels replace R and W; pairs of levels that cannot be the best are skipped.
Lists of values, such as --clients 16,64, produce one recommendation for each combination;
lists of engines, policies and nodes are compared instead, and --costs takes a list of files.
How to choose: docs/guides/quorums.md.
The models: docs/concepts/node-costs.md and docs/concepts/pbs.md.

Latencies:
  lan        machines in a rack
${[...PUBLISHED_MODELS].map(formatModelLine).join("\n")}
or a CSV file of measured one-way latencies in milliseconds, each leg sorted from quantile 0 to 1:
  leg,quantile,latencyMs
  W,0,0.2
  W,0.999,3.1
  W,1,11.8
and so on for A, R and S (W is a write, A its acknowledgement, R a read, S its response).
The legs WA and RS are round trips, which are halved.`;

/** The flags that are not fields of the spec. */
export interface QuorumFlags extends SharedFlags {
  readonly tls?: string;
  readonly engine: string;
  readonly calibrate?: true;
  readonly predict?: true;
  readonly samples?: string;
  readonly schema?: true;
}

/** Other commands accept only one value of these shared flags. */
const LIST_FLAGS: Readonly<Record<string, string>> = {
  "--nodes <n>": "--nodes <n,...>",
  "--hedge <off|on>": "--hedge <off|on,...>",
};

/** Declares the command without its action. */
export function defineQuorumFlags(): Command {
  const all = QUORUM_FIELDS.all.map((field) => {
    return field.flag in LIST_FLAGS ? { ...field, flag: LIST_FLAGS[field.flag]! } : field;
  });
  return addSharedFlags(addFields(new Command("quorum"), all), { dir: false, keep: false })
    .option("--tls <ca,cert,key>", "PEM files for a running cluster, from `certs client`")
    .option(
      "--calibrate",
      "fit the CPU costs of --engine on this machine, and save them for --costs",
    )
    .option("--predict", "use only the model, without a cluster")
    .option(
      "--samples <n>",
      "number of samples for --predict (default: 1,000,000, fewer above 3 replicas)",
    )
    .option("--schema", "print the JSON Schema of the --json output, and exit")
    .addHelpText("after", EXAMPLE);
}

/** The flags that replace the benchmark: what they do, and the flags that they accept. */
const MODES = {
  predict: {
    purpose: "uses only the model and measures nothing",
    flags: ["n", "latency", "samples", "seed", "save", "json", "schema"],
  },
  calibrate: { purpose: "runs its own loads", flags: ["engine", "out", "json", "schema"] },
};

/** Throws UsageError for a flag that would have no effect in this mode. */
export function checkModeFlags(command: Command, mode: keyof typeof MODES): void {
  const { purpose, flags } = MODES[mode];
  refuseOtherFlags(command, [mode, ...flags], (refused) => {
    const fix = refused === "costs" && mode === "calibrate" ? "; choose a folder with --out" : "";
    return `--${mode}, which ${purpose}${fix}`;
  });
}
