// `ringbench choose`: recommends an engine for the user's workload, with supporting measurements.
// This file contains only what `--help` needs; the rest is in action.ts.

import { Command, Option } from "commander";
import { CHOOSE_FIELDS } from "../../../methods/choose/questions/spec.ts";
import { WITH_CODE } from "../../../spec/fields.ts";
import { type Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { EXPLAIN, EXPLAIN_INLINING } from "../../flags/explain-flags.ts";
import { addFields, DRY_RUN, KEEP, SAVE, VERBOSE } from "../../flags/spec-flags.ts";
import type { NextCommand } from "../../program.ts";

const EXAMPLE = `
Examples:
  $ ringbench choose --reads 80% --value 400 --data 2GB --clients 16 --deadline 10min
  $ ringbench choose --workload workloada --engines lsm,rocksdb
  $ ringbench choose --engines go --reads 80% --clients 16 --durability group
  $ ringbench choose --reads 95% --need "read p99 < 1 ms, memory < 500 MB" --json
  $ ringbench choose --reads 90% --rate 20k --clients 16
  $ ringbench choose --inserts 50% --deletes 50% --batch 64 --key-shape rising --durability sync
  $ ringbench choose --scans 80% --inserts 20% --scan-mode prefix+reverse --scan-length 10
  $ ringbench choose --value 400,4KiB --clients 1,16
  $ ringbench choose --engines "lsm,lsm compaction=tiered,rocksdb memtableBytes=64MiB"
  $ ringbench choose --engines lsm --try --reads 20% --data 100MB

The default engines are for Node. For a program in Go, Rust or C, use --engines go, rust or c.
Lists of values, such as 400,4KiB, produce one recommendation for each combination.
With --rate, the engines that sustain it are ranked by p99 response time.
Unassigned operations are reads, or updates if --reads is given. The default mix is 50% of each.
--need takes operations, read p99, write p99, cpu, memory, disk, open or any metric, and < or >.`;

/** Users of caches look for `--ttl`; the flag exists only to give them this answer. */
const NO_EXPIRY =
  "--ttl is not supported, because no engine expires keys; model expiry as deletes of the oldest " +
  "records, such as --inserts 10% --deletes 10%";

export function createChooseCommand(
  context: CliContext,
  done: (next: Exit | NextCommand) => void,
): Command {
  const command = new Command("choose").argument("[file]", "an experiment file written by --save");
  const { all } = CHOOSE_FIELDS;
  const withCodeIndex = all.indexOf(WITH_CODE);
  addFields(command, all.slice(0, withCodeIndex))
    .option("--dir <dir>", "folder for temporary data, removed afterwards (default: results)")
    .option(...KEEP)
    .option(...DRY_RUN)
    .option(...SAVE)
    .option(...VERBOSE)
    .option(...EXPLAIN)
    .option(...EXPLAIN_INLINING)
    .option(WITH_CODE.flag, WITH_CODE.text)
    .option("--out <dir>", "write the report to this folder")
    .option("--json", "print the result as one JSON document");
  return addFields(command, all.slice(withCodeIndex + 1))
    .addOption(new Option("--ttl [time]", "not supported: no engine expires keys").hideHelp())
    .addHelpText("after", EXAMPLE)
    .action(async (file: string | undefined) => {
      if (command.opts().ttl !== undefined) throw new UsageError(NO_EXPIRY);
      const { runChooseCommand, readSavedChooseCommand } = await import("./action.ts");
      done(
        file === undefined
          ? await runChooseCommand(context, command)
          : readSavedChooseCommand(file, command),
      );
    });
}
