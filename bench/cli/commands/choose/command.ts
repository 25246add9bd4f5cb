// `ringbench choose`: names the engine for the user's own traffic, with the proof. This file has
// only what `--help` needs; action.ts has the rest.

import { Command } from "commander";
import { CHOOSE_FIELDS } from "../../../methods/choose/spec.ts";
import { WITH_CODE } from "../../../spec/fields.ts";
import type { Exit } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { addFields, DRY_RUN, KEEP, SAVE } from "../../flags/spec-flags.ts";
import type { NextCommand } from "../../program.ts";

const EXAMPLE = `
Examples:
  $ ringbench choose --reads 80% --value 400 --data 2GB --clients 16
  $ ringbench choose --like workloada --engines lsm,rocksdb --seconds 60
  $ ringbench choose --reads 95% --need "read p99 < 1 ms, memory < 500 MB" --json
  $ ringbench choose --value 400,4KiB --clients 1,16
  $ ringbench choose --engines "lsm,lsm compaction=tiered,rocksdb memtableBytes=64MiB"
  $ ringbench choose --engines lsm --try --reads 20% --data 100MB

Several values, as 400,4KiB, give one answer for each, and for each combination of them.
The rest counts as reads, or as updates if --reads is given. Without shares it is half and half.
Needs: operations, read p99, write p99, cpu, memory, disk, open or any other metric; with < or >.`;

export function chooseVerb(context: CliContext, done: (next: Exit | NextCommand) => void): Command {
  const command = new Command("choose").argument(
    "[file]",
    "an experiment file that --save has written",
  );
  const { all } = CHOOSE_FIELDS;
  const lastOwn = all.indexOf(WITH_CODE);
  addFields(command, all.slice(0, lastOwn))
    .option("--dir <dir>", "where the data goes, removed at the end (default: results)")
    .option(...KEEP)
    .option(...DRY_RUN)
    .option(...SAVE)
    .option(WITH_CODE.flag, WITH_CODE.text)
    .option("--out <dir>", "write the report there")
    .option("--json", "one JSON document on standard output");
  return addFields(command, all.slice(lastOwn + 1))
    .addHelpText("after", EXAMPLE)
    .action(async (file: string | undefined) => {
      const { choose, readSavedQuestion } = await import("./action.ts");
      done(file === undefined ? await choose(context, command) : readSavedQuestion(file, command));
    });
}
