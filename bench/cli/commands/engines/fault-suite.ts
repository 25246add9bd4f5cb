// `ringbench engines --suite faults`: which engines tell of damage, and which lie.

import fs from "node:fs";
import os from "node:os";
import { z } from "zod";
import type { Durability } from "../../../../engines/engine.ts";
import { EngineError } from "../../../../engines/errors.ts";
import { loadEngine } from "../../../../engines/registry.ts";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import { FAULT_NAMES, type FaultName } from "../../../../reports/model/fault-kinds.ts";
import {
  type FaultResult,
  type FaultRow,
  faultResultSchema,
  liesOf,
} from "../../../../reports/model/fault-result.ts";
import { faultText } from "../../../../reports/text/fault-text.ts";
import { formatCommand, formatCount } from "../../../../reports/text/format.ts";
import { captureEnvironment } from "../../../doctor/environment.ts";
import { LIMITS } from "../../../fault-suite/engine-child.ts";
import { hurtEngine, type TriedEngine } from "../../../fault-suite/suite.ts";
import { parseEngines, parseSettings } from "../../../spec/engine-list.ts";
import { parseCount } from "../../../spec/numbers.ts";
import type { AskedSettings } from "../../../spec/table.ts";
import { DataDir } from "../../../system/data-dir.ts";
import { checkDataFolder, checkReportFolder } from "../../../system/folders.ts";
import { Exit, oneOf, parseList, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { Interrupt } from "../../terminal/interrupt.ts";
import { ProgressDisplay } from "../../terminal/progress-display.ts";
import { saveFaults } from "./fault-report.ts";

const MAX_MS = 300_000;

export interface FaultFlags {
  readonly engines: string;
  readonly benchmarks?: string;
  readonly setting: readonly string[];
  readonly case?: string;
  readonly dir?: string;
  readonly out?: string;
  readonly json?: true;
  readonly schema?: true;
}

interface Plan {
  readonly names: readonly string[];
  readonly faults: readonly FaultName[];
  readonly only: number | undefined;
  readonly durability: Durability;
  readonly seconds: number;
  readonly seed: number;
}

/** Throws UsageError. */
function planOf(flags: FaultFlags, { durability, workload, seed }: AskedSettings): Plan {
  const names = parseEngines("--engines", flags.engines);
  const given = flags.benchmarks && parseList("--benchmarks", flags.benchmarks);
  const faults = given ? given.map((name) => oneOf("fault", name, FAULT_NAMES)) : FAULT_NAMES;
  const only = flags.case === undefined ? undefined : parseCount("--case", flags.case, { min: 0 });
  if (only !== undefined && (names.length > 1 || faults.length > 1)) {
    throw new UsageError(
      "--case is one case of one engine: name them with --engines, --benchmarks",
    );
  }
  return {
    ...{ names, faults, only, durability: durabilityOf(durability[0]!) },
    seconds: (workload[0]!.time?.[0] ?? MAX_MS) / 1000,
    seed,
  };
}

/** Throws UsageError also for a level at which no loss is a lie. */
function durabilityOf(durability: Durability): Durability {
  if (durability !== "memory") return durability;
  throw new UsageError(
    "--durability memory promises nothing after a kill, so no loss would be a lie; " +
      "take os, group or sync",
  );
}

/** Engines that can take part; the others go to `skipped`. */
async function loadEngines(
  { names, durability }: Plan,
  given: readonly string[],
  skipped: FaultResult["skipped"],
): Promise<TriedEngine[]> {
  const engineSettings = parseSettings(given, names);
  const engines: TriedEngine[] = [];
  for (const specifier of names) {
    const module = await loadEngine(specifier);
    const skip = (reason: string) => skipped.push({ engine: module.name, reason });
    if (!module.supports.persistent) skip("it keeps nothing");
    else if (!module.supports.durability.includes(durability))
      skip(`it has no level ${durability}`);
    else {
      const settings = engineSettings.get(specifier) ?? {};
      engines.push({ name: module.name, specifier, module, settings });
    }
  }
  return engines.map((engine) => {
    const isAlone = engines.filter(({ name }) => name === engine.name).length === 1;
    return isAlone ? engine : { ...engine, name: `${engine.name} (${engine.specifier})` };
  });
}

export async function runFaultSuite(
  context: CliContext,
  flags: FaultFlags,
  asked: AskedSettings,
): Promise<Exit> {
  if (flags.schema) {
    const schema = z.toJSONSchema(faultResultSchema, { io: "input" });
    const title = "What ringbench engines --suite faults found";
    context.out(`${JSON.stringify({ title, ...schema }, null, 2)}\n`);
    return Exit.ok;
  }
  const plan = planOf(flags, asked);
  checkReportFolder(flags.out);
  const dataParent = checkDataFolder(context, "--dir", flags.dir);
  const startedAtMs = wallClockMs();
  const environment = captureEnvironment(dataParent);
  const skipped: FaultResult["skipped"] = [];
  const engines = await loadEngines(plan, flags.setting, skipped);
  const display = new ProgressDisplay(context);
  const interrupt = new Interrupt({ clock: context.clock, warn: display.warn });
  const { signal } = interrupt;
  const data = new DataDir(dataParent);
  let rows: FaultRow[];
  try {
    const dir = data.emptyDir("faults");
    fs.mkdirSync(dir, { recursive: true });
    rows = await hurtAll(context, plan, {
      engines,
      skipped,
      dir,
      signal,
      display,
      settings: flags.setting,
    });
  } finally {
    display.clear();
    interrupt.close();
    data.close();
  }
  checkCase(plan, rows);
  const result: FaultResult = {
    ...{ schemaVersion: 1, kind: "faults", title: `Faults: ${plan.names.join(", ")}` },
    startedAt: new Date(startedAtMs).toISOString(),
    finishedAt: new Date(wallClockMs()).toISOString(),
    ...{ partial: signal.aborted, command: ["ringbench", ...context.argv], seed: plan.seed },
    ...{ environment, skipped, rows },
  };
  context.out(flags.json ? `${JSON.stringify(result)}\n` : faultText(result));
  if (flags.out !== undefined) context.warn(`report: ${saveFaults(flags.out, result).html}`);
  if (signal.aborted) return Exit.interrupted;
  return rows.some(({ cases }) => cases > 0) ? Exit.ok : Exit.cannotTell;
}

/** Throws UsageError. How many cases there are is known only once a store was made. */
function checkCase({ only }: Plan, [row]: readonly FaultRow[]): void {
  const { possible = 0, fault, engine } = row ?? {};
  if (only === undefined || possible === 0 || only < possible) return;
  const count = `${fault} of ${engine} has ${formatCount(possible)}`;
  throw new UsageError(`there is no --case ${only}: ${count}, from 0 to ${possible - 1}`);
}

interface Ground {
  readonly engines: readonly TriedEngine[];
  /** Gets engines whose store cannot be made. */
  readonly skipped: FaultResult["skipped"];
  readonly dir: string;
  readonly signal: AbortSignal;
  readonly display: ProgressDisplay;
  /** The values of `--setting`, each as the user wrote it. */
  readonly settings: readonly string[];
}

/** Several engines at a time, as there are cores. Rows in the order of engines and faults. */
async function hurtAll(
  context: CliContext,
  plan: Plan,
  { engines, skipped, dir, signal, display, settings }: Ground,
): Promise<FaultRow[]> {
  const { faults, only, durability, seconds, seed } = plan;
  const atOnce = Math.min(os.availableParallelism(), engines.length);
  const turns = Math.ceil(engines.length / atOnce);
  const total = engines.length * faults.length;
  let done = 0;
  const options = {
    ...{ durability, seed, faults, dir, signal, clock: context.clock, limits: LIMITS },
    secondsEach: seconds / turns / faults.length,
    ...(only === undefined ? {} : { only }),
    commandOf: (engine: string, fault: FaultName, n: number) => {
      const its = settings.filter((text) => parseSettings([text], plan.names).has(engine));
      const what = ["--engines", engine, "--benchmarks", fault, "--case", `${n}`];
      const how = ["--durability", durability, "--seed", `${seed}`];
      const set = its.flatMap((text) => ["--setting", text]);
      const words = ["engines", "--suite", "faults", ...what, ...how, ...set];
      return `${context.program} ${formatCommand(words)}`;
    },
  };
  const rows = new Map<TriedEngine, FaultRow[]>(engines.map((engine) => [engine, []]));
  // Kept one by one, since an engine may fail for good after some of them.
  const onRow = (of: TriedEngine, row: FaultRow): void => {
    rows.get(of)!.push(row);
    const { engine, fault, cases } = row;
    const found = `${formatCount(cases)} cases, ${liesOf(row)} wrong`;
    const text = cases === 0 ? "not tried" : found;
    done++;
    display.showStep(`[${done}/${total}] ${engine} ${fault}: ${text}`, done / total);
  };
  display.showStatus(`[0/${total}] ...`, 0);
  const next = engines.values();
  const work = async (): Promise<void> => {
    for (const engine of next) {
      try {
        await hurtEngine(engine, { ...options, onRow: (row) => onRow(engine, row) });
      } catch (error) {
        const isAbsent = error instanceof EngineError && error.code === "ENGINE_UNAVAILABLE";
        const reason = isAbsent ? "not installed" : (error as Error).message;
        skipped.push({ engine: engine.name, reason });
      }
    }
  };
  await Promise.all(Array.from({ length: atOnce }, work));
  return [...rows.values()].flat();
}
