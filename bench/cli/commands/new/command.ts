// `ringbench new`: writes a starter project.
//
//  1. Plan the files (engine.ts, driver.ts, gate.ts), and refuse if any of them exists.
//  2. Pack ringbench as a tarball for the project (tarball.ts), unless it is a driver, or the
//     project has ringbench already.
//  3. Write all files, or none.

import fs from "node:fs";
import path from "node:path";
import { Command } from "commander";
import { saveDerivedFile } from "../../../../engines/storage/save-file.ts";
import { quoteShellArg } from "../../../../reports/format.ts";
import { makeFolders } from "../../../system/data-dir.ts";
import { checkFolder } from "../../../system/folders.ts";
import { getRingbenchVersion } from "../../../system/package-info.ts";
import { removeFolders } from "../../../system/process/resources.ts";
import { parseChoice, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { Interrupt } from "../../terminal/interrupt.ts";
import { createDriverStarter, LANGUAGES } from "./driver.ts";
import { createEngineStarter } from "./engine.ts";
import { createGateStarter, type GatePlanner, type GateStarterFlags } from "./gate.ts";
import { dependsOnRingbench } from "./repository.ts";
import { formatFileList, MODULE_TYPES, type ModuleType, type Starter } from "./starter.ts";
import { packRingbench, type Tarball } from "./tarball.ts";

const EXAMPLE = `
Examples:
  $ ringbench new engine mine
  $ ringbench new engine mine --type commonjs
  $ ringbench new engine mine --language rust
  $ ringbench new gate .
  $ ringbench new gate . --command "make bench" --result-file bench.json
  $ ringbench new gate . --engine dist/mine.js

Existing files are never changed. Files and next steps: docs/extend/starting-a-project.md.`;

const FROM_HELP = "tarball or URL of the ringbench version to pin (default: the running version)";

interface NewFlags {
  readonly type?: string;
  readonly from?: string;
  readonly language?: string;
}

export function createNewCommand(context: CliContext, planner?: GatePlanner): Command {
  const engine = new Command("engine")
    .description("create a project with an engine, its conformance test, a benchmark and CI")
    .argument("<dir>", "folder of the project; the engine is named after it")
    .option("--type <type>", "module, or commonjs compiled with tsc (default: module)")
    .option("--language <language>", "write a driver instead, in c, rust or go")
    .action((dir: string, flags: NewFlags) => {
      if (flags.language !== undefined) return createDriverProject(context, dir, flags);
      const type = parseModuleType(flags) ?? "module";
      createProject(context, dir, flags, (tarball) => createEngineStarter(dir, type, tarball));
    });
  const gate = new Command("gate")
    .description("add a performance gate to an existing repository")
    .argument("<dir>", "root folder of the repository");
  planner?.addFlags(gate);
  gate
    .option(
      "--engine <file>",
      "engine module, relative to <dir> (default: generate an adapter if no benchmark is found)",
    )
    .option(
      "--build <command>",
      "command that builds a version (default: derived from the project)",
    )
    .option(
      "--type <type>",
      "generate an adapter of this type: module or commonjs (default: the repository's)",
    )
    .action((dir: string, flags: NewFlags & Omit<GateStarterFlags, "type">) => {
      const gateFlags = { ...flags, type: parseModuleType(flags) };
      const plan = (tarball?: Tarball) => createGateStarter(dir, gateFlags, tarball, planner);
      if (flags.from === undefined && dependsOnRingbench(dir)) writeProject(context, dir, plan());
      else createProject(context, dir, flags, plan);
    });
  const newCommand = new Command("new").helpCommand(false).addHelpText("after", EXAMPLE);
  for (const command of [engine, gate]) {
    newCommand.addCommand(
      command.option("--from <source>", FROM_HELP).addHelpText("after", EXAMPLE),
    );
  }
  return newCommand;
}

function parseModuleType({ type }: NewFlags): ModuleType | undefined {
  return type === undefined ? undefined : parseChoice("--type", type, MODULE_TYPES);
}

function createDriverProject(context: CliContext, dir: string, flags: NewFlags): void {
  if (/^(?:c\+\+|cpp|cxx)$/i.test(flags.language!)) {
    throw new UsageError("there is no starter in C++; use --language c, which also covers C++");
  }
  const language = parseChoice("--language", flags.language!, LANGUAGES);
  const unused = (["type", "from"] as const).find((name) => flags[name] !== undefined);
  if (unused !== undefined) {
    throw new UsageError(`--${unused} applies only to TypeScript; remove it, or --language`);
  }
  checkFolder("the project", dir);
  // The steps run in the project's folder, where a script or a relative path would not be found.
  const program = /^(?:\/|npx )/.test(context.program) ? context.program : "ringbench";
  writeProject(context, dir, createDriverStarter(dir, language, program));
}

function createProject(
  context: CliContext,
  dir: string,
  { from }: NewFlags,
  plan: (tarball: Tarball) => Starter,
): void {
  checkFolder("the project", dir);
  // Packing takes seconds, so check for errors first, with an empty placeholder tarball.
  checkAbsent(dir, plan({ version: getRingbenchVersion(), bytes: Buffer.alloc(0) }));
  if (from === undefined) context.warn("packing ringbench for the project");
  // With this handler Ctrl-C ends only the packing subprocess, so that this process survives to
  // remove the temp directory.
  const interrupt = new Interrupt(context);
  let starter: Starter;
  try {
    starter = plan(packRingbench(from));
  } finally {
    interrupt.close();
  }
  writeProject(context, dir, starter);
}

function writeProject(context: CliContext, dir: string, starter: Starter): void {
  checkAbsent(dir, starter);
  writeAll(dir, starter);
  const home = path.join(dir, starter.home);
  const steps = [...(home === "." ? [] : [`cd ${quoteShellArg(home)}`]), ...starter.steps];
  context.out(`Wrote to ${path.resolve(dir)}:\n${formatFileList(starter.files, "  ")}\n\n`);
  context.out(`Next:\n${steps.map((step) => `  ${step}\n`).join("")}`);
  for (const note of starter.notes) context.out(`\n${note}\n`);
}

function checkAbsent(dir: string, { files }: Starter): void {
  const names = files.map((file) => file.path);
  for (const name of names) checkFolder("the folder", path.dirname(path.join(dir, name)));
  // A symbolic link counts as an existing file, even if it is dangling.
  const found = names.filter((name) => {
    return fs.lstatSync(path.join(dir, name), { throwIfNoEntry: false }) !== undefined;
  });
  if (found.length === 0) return;
  const pronoun = found.length === 1 ? "it" : "them";
  throw new UsageError(
    `${dir} already contains ${found.join(", ")}, so nothing was written: move ${pronoun} away, ` +
      "or choose another folder",
  );
}

function writeAll(dir: string, { files }: Starter): void {
  const undo: (() => void)[] = [];
  try {
    for (const { path: name, content } of files) {
      const file = path.join(dir, name);
      const createdFolders = makeFolders(path.dirname(file));
      undo.unshift(() => {
        fs.rmSync(file, { force: true });
        removeFolders(createdFolders);
      });
      saveDerivedFile(file, content);
    }
  } catch (error) {
    // A partially written project would make the next attempt fail.
    for (const step of undo) step();
    throw error;
  }
}
