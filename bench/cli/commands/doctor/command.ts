// `ringbench doctor`: checks whether this machine is suitable for benchmarks, and suggests fixes.

import { Command } from "commander";
import { nodeFileSystem } from "../../../../engines/storage/machine.ts";
import type { DoctorDocument } from "../../../../reports/model/commands/doctor.ts";
import { evaluateFitness, type Fitness, sortWorstFirst } from "../../../doctor/check.ts";
import {
  captureEnvironment,
  measureTakenCores,
  readFreeBytes,
} from "../../../doctor/environment.ts";
import { examineMachine } from "../../../doctor/examine.ts";
import { burnCpu } from "../../../doctor/measured-checks.ts";
import { DataDir } from "../../../system/data-dir.ts";
import { checkDataFolder } from "../../../system/folders.ts";
import { Exit } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { Interrupt } from "../../terminal/interrupt.ts";
import { formatDoctorReport } from "./text.ts";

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

export function createDoctorCommand(context: CliContext, done: (exit: Exit) => void): Command {
  return new Command("doctor")
    .option("--dir <dir>", "folder that will hold the benchmark data", "results")
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action(async (flags: DoctorFlags) => {
      done(await runDoctor(context, flags));
    });
}

async function runDoctor(context: CliContext, flags: DoctorFlags): Promise<Exit> {
  const parent = checkDataFolder(context, "--dir", flags.dir);
  using interrupt = new Interrupt(context);
  using dataDir = new DataDir(parent);
  const { clock, timer } = context;
  const found = await examineMachine({
    machine: { clock, timer, files: nodeFileSystem, work: burnCpu },
    environment: captureEnvironment(dataDir.path),
    dir: dataDir.path,
    freeBytes: readFreeBytes(dataDir.path),
    measureTakenCores,
    signal: interrupt.signal,
    onStep: (step) => context.stderr.write(`measuring ${step} ...\n`),
  });
  const checks = sortWorstFirst(found);
  const fitness = evaluateFitness(checks);
  const partial = interrupt.signal.aborted;
  const document: DoctorDocument = {
    schemaVersion: 1,
    fit: fitness === "fit",
    partial,
    checks,
  };
  context.out(flags.json === true ? `${JSON.stringify(document)}\n` : formatDoctorReport(checks));
  if (!partial) return EXIT_CODES[fitness];
  context.warn("interrupted: not everything was measured");
  return Exit.interrupted;
}

const EXIT_CODES: Readonly<Record<Fitness, Exit>> = {
  fit: Exit.ok,
  unfit: Exit.bad,
  "cannot tell": Exit.inconclusive,
};
