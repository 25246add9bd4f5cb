// `ringbench drivers`: builds and lists the drivers of native engines.

import { Command } from "commander";
import {
  DRIVER_GROUP_NAMES,
  DRIVER_GROUPS,
  DRIVER_NAMES,
  type DriverId,
  isDriverId,
  normaliseDriverId,
  OWN_DRIVER_ADVICE,
} from "../../../../engines/drivers/catalog.ts";
import { EngineError } from "../../../../engines/errors.ts";
import { suggestEngine } from "../../../../engines/registry.ts";
import type { DriverStatus } from "../../../../reports/model/commands/drivers.ts";
import { quoteInput } from "../../../../workloads/nearest.ts";
import { buildDriver } from "../../../drivers/build.ts";
import { getDriverStatus, listDriverIds } from "../../../drivers/status.ts";
import { omitRepeatedFixes } from "../../../drivers/tools.ts";
import { inspectVersion } from "../../../drivers/versions.ts";
import { buildThreadHost } from "../../../measure/native/host.ts";
import { Exit, parseList, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { Interrupt } from "../../terminal/interrupt.ts";

const EXAMPLE = `
Examples:
  $ ringbench drivers build
  $ ringbench drivers build go fjall
  $ ringbench drivers build fjall@3.1.9 fjall@./my-fjall
  $ ringbench drivers build rocksdb-native --from-source
  $ ringbench drivers list

A driver is an engine, and any command that names it builds it on first use. It is kept in your
cache folder, or in RINGBENCH_DRIVERS if that is set. Toolchains: docs/guides/drivers.md.`;

const CHOICES = `${DRIVER_NAMES.join(", ")}, or the groups ${DRIVER_GROUP_NAMES.join(", ")}`;

export function createDriversCommand(context: CliContext, done: (exit: Exit) => void): Command {
  const build = new Command("build")
    .description("build drivers with the toolchains of this machine, unless they are up to date")
    .argument("[names...]", `${CHOICES} (default: all that can be built)`)
    .option("--from-source", "compile RocksDB itself, with hardware CRC; this takes long")
    .action(async (given: readonly string[], flags: { readonly fromSource?: true }) => {
      const entries = given.flatMap((list) => parseList("drivers build", list));
      const names = new Set(entries.flatMap(parseDriverName));
      if (flags.fromSource && [...names].some((id) => id.startsWith("rocksdb-native@"))) {
        const problem = "--from-source builds only the pinned release of RocksDB";
        throw new UsageError(`${problem}; build another one yourself, and name its folder`);
      }
      for (const id of names) inspectVersion(id);
      done(await buildDrivers(context, [...names], flags.fromSource ?? false));
    });
  const list = new Command("list")
    .description("show which drivers are built, and what the others need")
    .option("--json", "print the result as one JSON document")
    .action(async (flags: { readonly json?: true }) => {
      const drivers = await Promise.all(listDriverIds().map(getDriverStatus));
      context.out(flags.json ? `${JSON.stringify({ drivers })}\n` : formatStatuses(drivers));
    });
  const drivers = new Command("drivers").helpCommand(false).addHelpText("after", EXAMPLE);
  for (const command of [build, list]) drivers.addCommand(command.addHelpText("after", EXAMPLE));
  return drivers;
}

/** Returns the driver, or those of a group. Users' packages are never meant here. */
function parseDriverName(given: string): readonly DriverId[] {
  const name = given.includes("@") ? normaliseDriverId(given) : given.toLowerCase();
  const drivers = isDriverId(name) ? [name] : DRIVER_GROUPS.get(name);
  if (drivers !== undefined) return drivers;
  const problem = `unknown driver ${quoteInput(given)}`;
  const advice = suggestEngine(given) ?? `expected one of ${CHOICES}; ${OWN_DRIVER_ADVICE}`;
  throw new UsageError(`${problem}; ${advice}`);
}

/** A driver that cannot be built is an error if the user has named it, or if none can be built. */
async function buildDrivers(
  context: CliContext,
  named: readonly DriverId[],
  isFromSource: boolean,
): Promise<Exit> {
  using interrupt = new Interrupt(context);
  const { signal } = interrupt;
  const ready: DriverStatus[] = [];
  const problems: string[] = [];
  for (const name of named.length > 0 ? named : DRIVER_NAMES) {
    const report = (line: string) => context.warn(`${name}: ${line}`);
    try {
      const isNew = await buildDriver(
        name,
        { isFromSource },
        {
          signal,
          timer: context.timer,
          report,
        },
      );
      const status = await getDriverStatus(name);
      report(`${isNew ? "built" : "up to date"}: ${status.file}`);
      ready.push(status);
    } catch (error) {
      if (signal.aborted) return Exit.interrupted;
      if ((error as EngineError).code !== "ENGINE_UNAVAILABLE") throw error;
      problems.push((error as EngineError).message);
    }
  }
  const hostProblem = ready.length > 0 ? buildThreadHost() : undefined;
  if (hostProblem !== undefined) context.warn(`cannot build the client threads: ${hostProblem}`);
  context.out(formatStatuses(ready));
  const lines = omitRepeatedFixes(problems);
  const isFatal = lines.length > 0 && (named.length > 0 || ready.length === 0);
  if (isFatal && lines.length === 1) throw new EngineError("ENGINE_UNAVAILABLE", lines[0]!);
  for (const line of lines) context.warn(line);
  if (!isFatal) return Exit.ok;
  const message = `cannot build ${lines.length} drivers; the lines above say what they need`;
  throw new EngineError("ENGINE_UNAVAILABLE", message);
}

function formatStatuses(drivers: readonly DriverStatus[]): string {
  const width = Math.max(15, ...drivers.map(({ name }) => name.length)) + 1;
  const lines = drivers.map(({ name, engine, state, version, origin, advice }) => {
    const detail = advice ?? `${version}, from ${origin}`;
    return `${name.padEnd(width)}${engine.padEnd(15)}${state.padEnd(11)}${detail}\n`;
  });
  return lines.join("");
}
