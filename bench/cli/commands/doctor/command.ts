// `ringbench doctor`: checks whether this machine is suitable for benchmarks, and suggests fixes.

import { Command } from "commander";
import { nodeFileSystem } from "../../../../engines/storage/machine.ts";
import type { DoctorDocument } from "../../../../reports/model/doctor.ts";
import { type Fitness, fitnessOf, worstFirst } from "../../../doctor/check.ts";
import { captureEnvironment, freeBytesAt } from "../../../doctor/environment.ts";
import { examine } from "../../../doctor/examine.ts";
import { spin } from "../../../doctor/measured-checks.ts";
import { DataDir } from "../../../system/data-dir.ts";
import { checkDataFolder } from "../../../system/folders.ts";
import { Exit } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { Interrupt } from "../../terminal/interrupt.ts";
import { doctorText } from "./text.ts";

const EXAMPLE = `
Examples:
  $ ringbench doctor
  $ ringbench doctor --dir /mnt/data --json

Takes about five seconds, and changes no settings. Exit code 0 if the machine is suitable, 1 if a
problem would distort results, 2 if too little could be measured.`;

interface DoctorFlags {
  readonly dir?: string;
  readonly json?: true;
}

export function doctorVerb(context: CliContext, done: (exit: Exit) => void): Command {
  return new Command("doctor")
    .option("--dir <dir>", "folder that will hold the benchmark data", "results")
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action(async (flags: DoctorFlags) => {
      done(await doctor(context, flags));
    });
}

async function doctor(context: CliContext, flags: DoctorFlags): Promise<Exit> {
  const parent = checkDataFolder(context, "--dir", flags.dir);
  const interrupt = new Interrupt(context);
  const dataDir = new DataDir(parent);
  try {
    const { clock, timer } = context;
    const found = await examine({
      machine: { clock, timer, files: nodeFileSystem, work: spin },
      environment: captureEnvironment(dataDir.path),
      dir: dataDir.path,
      freeBytes: freeBytesAt(dataDir.path),
      signal: interrupt.signal,
      onStep: (what) => context.stderr.write(`measuring ${what} ...\n`),
    });
    const checks = worstFirst(found);
    const fitness = fitnessOf(checks);
    const partial = interrupt.signal.aborted;
    const document: DoctorDocument = {
      schemaVersion: 1,
      fit: fitness === "fit",
      partial,
      checks,
    };
    context.out(flags.json === true ? `${JSON.stringify(document)}\n` : doctorText(checks));
    if (!partial) return EXITS[fitness];
    context.warn("interrupted: not everything was measured");
    return Exit.interrupted;
  } finally {
    dataDir.close();
    interrupt.close();
  }
}

const EXITS: Readonly<Record<Fitness, Exit>> = {
  fit: Exit.ok,
  unfit: Exit.bad,
  "cannot tell": Exit.cannotTell,
};
