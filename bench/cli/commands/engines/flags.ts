// The flags of `ringbench engines`.

import { Command } from "commander";
import { DRIVER_GROUPS } from "../../../../engines/drivers/catalog.ts";
import { engineNames } from "../../../../engines/registry.ts";
import { FAULT_NAMES } from "../../../../reports/model/fault-kinds.ts";
import { PATTERNS } from "../../../../workloads/catalogue.ts";
import {
  DETAIL_FIELDS,
  ENGINES_FIELDS,
  FIELDS_WITHOUT_CLUSTER,
  SUITE_FIELDS,
} from "../../../methods/engines/spec.ts";
import { dbBenchSuite, SUITES } from "../../../methods/engines/suites.ts";
import { WITH_CODE } from "../../../spec/fields.ts";
import { UsageError } from "../../../system/usage.ts";
import { refuseOtherFlags } from "../../flags/given-flags.ts";
import { addFields, addSharedFlags, type SharedFlags } from "../../flags/spec-flags.ts";

/** The flags that have an effect with `--suite faults`. */
const FAULT_FLAGS = [
  ...["suite", "engines", "benchmarks", "durability", "setting", "seed", "time", "case"],
  ...["dir", "save", "out", "json", "schema"],
];

const GROUP_LINES = [...DRIVER_GROUPS].map(([name, members]) => `  ${name}: ${members.join(", ")}`);

const EXAMPLE = `
Examples:
  $ ringbench engines --engines hashlog,leveldb --benchmarks fillrandom,readrandom,readseq
  $ ringbench engines --suite ycsb --benchmarks workloada,workloadc --repeat 3 --out results/ab
  $ ringbench engines --engines lmdb --durability group --clients 64 --json
  $ ringbench engines --engines lsm,hashlog --suite ycsb --value 400,1KiB --clients 1,16
  $ ringbench engines --engines memory --suite ycsb --rate 20000 --arrivals poisson
  $ ringbench engines --engines hashlog --benchmarks overwrite --records 5000000 --watch
  $ ringbench engines --engines hashlog,rocksdb --suite db_bench --db-bench --repeat 3
  $ ringbench engines --benchmarks fillrandom,readrandom --db-bench-cache same,default,1GiB
  $ ringbench engines --engines lsm --rival "/tmp/rivals/rival --engine=fjall" --repeat 3
  $ ringbench engines --benchmarks overwrite --histogram --stats-interval-seconds 5
  $ ringbench engines --suite patterns --benchmarks queue --property peeklength=100
  $ ringbench engines --engines memory,lsm --suite ycsb --nodes 3 --r 1,2 --w 1,2 --clients 64

Engines: ${engineNames().join(", ")}, or the path or package of your own.
Drivers, built on first use, by group (native is all that are built):
${GROUP_LINES.join("\n")}
${SUITES.map((suite) => `Benchmarks of ${suite.name}: ${suite.benchmarks.join(", ")}.`).join("\n")}
${PATTERNS.map(({ name, description }) => `  ${name}: ${description}`).join("\n")}
Benchmarks of faults: ${FAULT_NAMES.join(", ")}.
That suite exits with 1 if an engine breaks a guarantee that it declares.
A benchmark can be listed twice: readrandom,readrandom runs readrandom and readrandom#2. To repeat
all runs, use --repeat.
Without --suite or --db-bench, only ${dbBenchSuite.defaults.join(", ")} run.
--rival adds an external program that accepts db_bench's flags. A readrandom that follows writes is
then measured twice: during their compactions (as readafterwrites), and afterwards. It runs
under --memory, and at a fixed --rate if it supports that (docs/guides/rivals.md).
The null engine stores nothing; it measures the overhead of the harness.
With --nodes, every engine also runs as an in-process cluster, except in the db_bench suite.
Sources and properties of the workloads: docs/reference/workloads.md.
Settings of the engines, and their defaults: \`ringbench settings\`, or docs/reference/settings.md.
Most settings accept a list, such as --value 400,1KiB; all combinations are measured.
To resume an interrupted comparison, repeat the command with the same --out.`;

/**
 * The flags that the command reads directly. `prepareEngines` reads all other flags from the spec.
 */
export interface EnginesFlags extends SharedFlags {
  readonly histogram?: true;
  readonly statsIntervalSeconds?: string;
  readonly watch?: true;
  readonly schema?: true;
}

/** Defines the command with its flags and help, but without an action. */
export function defineEnginesFlags(): Command {
  const placedFields = [...SUITE_FIELDS, ...DETAIL_FIELDS, WITH_CODE];
  const settings = FIELDS_WITHOUT_CLUSTER.all.filter((field) => !placedFields.includes(field));
  const cluster = ENGINES_FIELDS.all.filter(({ flag }) => {
    return !FIELDS_WITHOUT_CLUSTER.all.some((field) => field.flag === flag);
  });
  const fields = [...SUITE_FIELDS, ...settings, ...DETAIL_FIELDS, WITH_CODE, ...cluster];
  const dir = "folder for temporary data, removed afterwards (default: --out, or results)";
  return addSharedFlags(addFields(new Command("engines"), fields), { dir })
    .option("--schema", "print the JSON Schema of the output of --suite faults")
    .addHelpText("after", EXAMPLE);
}

/** Throws UsageError for a flag that would have no effect. */
export function checkFaultFlags(command: Command): void {
  if (command.getOptionValue("dryRun") === true) {
    const reason = "its cases are known only after a store has been created";
    throw new UsageError(
      `--suite faults does not support --dry-run, since ${reason}: use --time to limit the run`,
    );
  }
  refuseOtherFlags(command, FAULT_FLAGS, () => "--suite faults");
}
