// `ringbench choose`: recommends an engine for the user's workload, with supporting measurements.
// This file contains only what `--help` needs; the rest is in action.ts.

import { Command } from "commander";
import { CHOOSE_FIELDS } from "../../../methods/choose/questions/spec.ts";
import type { Exit } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { addFields, addSharedFlags } from "../../flags/spec-flags.ts";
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

export function createChooseCommand(
  context: CliContext,
  done: (next: Exit | NextCommand) => void,
): Command {
  const command = new Command("choose").argument("[file]", "an experiment file written by --save");
  return addSharedFlags(addFields(command, CHOOSE_FIELDS.all))
    .addHelpText("after", EXAMPLE)
    .action(async (file: string | undefined) => {
      const { runChooseCommand, readSavedChooseCommand } = await import("./action.ts");
      done(
        file === undefined
          ? await runChooseCommand(context, command)
          : readSavedChooseCommand(file, command),
      );
    });
}
