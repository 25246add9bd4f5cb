// `engines --suite faults`: injects faults to find out which engines report damaged data, and which
// silently return wrong data.

import fs from "node:fs";
import os from "node:os";
import type { Durability } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { type Clock, wallClockMs } from "../../../engines/storage/machine.ts";
import { formatCommand, formatCount } from "../../../reports/format.ts";
import type { FaultResult, FaultRow } from "../../../reports/model/commands/fault-result.ts";
import { FAULT_NAMES, type FaultName } from "../../../reports/model/fault-kinds.ts";
import { captureEnvironment } from "../../doctor/environment.ts";
import { FAULT_SUITE_LIMITS } from "../../fault-suite/engine-child.ts";
import { getFixtureOptions } from "../../fault-suite/store-fixture.ts";
import { type FaultSuiteEngine, runFaultSuiteOnEngine } from "../../fault-suite/suite.ts";
import { probeEngine } from "../../measure/store.ts";
import { ENGINE_DURABILITY } from "../../spec/default-durability.ts";
import { withEngineGroups } from "../../spec/engine-groups.ts";
import {
  formatVariant,
  nameEngineAmong,
  parseSettings,
  parseVariants,
  type Variant,
} from "../../spec/engine-list.ts";
import type { Spec } from "../../spec/fields.ts";
import { parseCount } from "../../spec/numbers.ts";
import { DataDir } from "../../system/data-dir.ts";
import { checkDataFolder } from "../../system/folders.ts";
import { parseChoice, parseList, UsageError, type WarningSink } from "../../system/usage.ts";
import { ENGINES_FIELDS, type EnginesSpec, FAULTS } from "./spec.ts";

/** The default time budget of the entire suite. */
const DEFAULT_TIME_MS = 300_000;

interface FaultPlan {
  /** The values of `--setting`, each as the user wrote it. */
  readonly settings: readonly string[];
  readonly variants: readonly Variant[];
  /** The names or module paths of their engines, each once. */
  readonly names: readonly string[];
  readonly faults: readonly FaultName[];
  /** The value of `--case`: the number of the only case to run. */
  readonly only: number | undefined;
  readonly durability: Durability;
  readonly seconds: number;
  readonly seed: number;
}

/** Throws UsageError. */
export function planFaults(given: Spec): FaultPlan {
  const spec = ENGINES_FIELDS.withDefaults<EnginesSpec>(withEngineGroups(given));
  const {
    durability = [ENGINE_DURABILITY],
    workload,
    seed,
  } = ENGINES_FIELDS.readSettings(spec, {
    workload: { name: FAULTS },
  });
  const { time = [] } = workload[0]!;
  if (durability.length > 1 || time.length > 1) {
    throw new UsageError("--suite faults accepts only one --durability and one --time");
  }
  const variants = parseVariants(spec.engines);
  const named = spec.benchmarks && parseList("--benchmarks", spec.benchmarks);
  const faults = named ? named.map((name) => parseChoice("fault", name, FAULT_NAMES)) : FAULT_NAMES;
  const only = spec.case === undefined ? undefined : parseCount("--case", spec.case, { min: 0 });
  if (only !== undefined && (variants.length > 1 || faults.length > 1)) {
    throw new UsageError(
      "--case requires exactly one engine and one fault; select " +
        "them with --engines and --benchmarks",
    );
  }
  return {
    variants,
    names: [...new Set(variants.map(({ engine }) => engine))],
    settings: spec.setting,
    faults,
    only,
    durability: checkDurability(durability[0]!),
    seconds: (time[0] ?? DEFAULT_TIME_MS) / 1000,
    seed,
  };
}

/** Throws UsageError for durability `memory`, which allows any write to be lost. */
function checkDurability(durability: Durability): Durability {
  if (durability !== "memory") return durability;
  throw new UsageError(
    "--durability memory guarantees nothing after a kill, so lost writes would not be " +
      "violations; use os, group or sync",
  );
}

/**
 * Loads the engines that support the test, each with its entry of `--engines`, and adds the
 * unsupported ones to `skipped`.
 */
async function loadEngines(
  { variants, names, durability, settings }: FaultPlan,
  skipped: FaultResult["skipped"],
): Promise<Map<FaultSuiteEngine, Variant>> {
  const sharedSettings = parseSettings(settings, names);
  const engines: [FaultSuiteEngine, Variant][] = [];
  for (const variant of variants) {
    const specifier = variant.engine;
    const module = await loadEngine(specifier);
    const shown = nameEngineAmong(specifier, module.name, names);
    const name = variant.label ?? formatVariant({ ...variant, engine: shown });
    const skip = (reason: string) => skipped.push({ engine: name, reason });
    if (!module.supports.persistent) skip("the engine does not persist data");
    else if (!module.supports.durability.includes(durability))
      skip(`the engine does not support durability ${durability}`);
    else {
      const settings = { ...sharedSettings.get(specifier), ...variant.settings };
      engines.push([{ name, specifier, module, settings }, variant]);
    }
  }
  return new Map(
    engines.map(([engine, variant]) => {
      const { name, specifier } = engine;
      const hasUniqueName = engines.filter(([other]) => other.name === name).length === 1;
      return [hasUniqueName ? engine : { ...engine, name: `${name} (${specifier})` }, variant];
    }),
  );
}

/** Returns the entry of `--engines` that selects the variant. */
function formatEntry(variant: Variant): string {
  const text = formatVariant(variant);
  return variant.label === undefined ? text : `${variant.label}=${text}`;
}

/** Rejects with ENGINE_OPTION. The suite itself reports any other failure of an engine. */
async function checkSettings(engine: FaultSuiteEngine, durability: Durability, dataParent: string) {
  const { specifier, settings } = engine;
  if (Object.keys(settings).length === 0) return;
  try {
    const module = await loadEngine(specifier);
    await probeEngine(specifier, dataParent, getFixtureOptions({ module, durability, settings }));
  } catch (error) {
    if (error instanceof EngineError && error.code === "ENGINE_OPTION") throw error;
  }
}

interface FaultContext extends WarningSink {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** The command that invokes ringbench. It begins each command that reproduces a case. */
  readonly program: string;
  readonly argv: readonly string[];
  /** Receives the number of rows that are planned. */
  onBegin(rows: number): void;
  onRow(row: FaultRow): void;
}

/** @param parent the parent of the temporary data folder; undefined selects the default */
export async function measureFaults(
  plan: FaultPlan,
  parent: string | undefined,
  context: FaultContext,
): Promise<FaultResult> {
  const dataParent = checkDataFolder(context, "--dir", parent);
  const startedAtMs = wallClockMs();
  const environment = captureEnvironment(dataParent);
  const skipped: FaultResult["skipped"] = [];
  const engines = await loadEngines(plan, skipped);
  for (const engine of engines.keys()) await checkSettings(engine, plan.durability, dataParent);
  using data = new DataDir(dataParent);
  const dir = data.emptyDir("faults");
  fs.mkdirSync(dir, { recursive: true });
  const rows = await injectFaults(context, plan, { engines, skipped, dir });
  checkCase(plan, rows);
  return {
    schemaVersion: 1,
    kind: "faults",
    title: `Faults: ${plan.variants.map((each) => each.label ?? formatVariant(each)).join(", ")}`,
    startedAt: new Date(startedAtMs).toISOString(),
    finishedAt: new Date(wallClockMs()).toISOString(),
    partial: context.signal.aborted,
    command: ["ringbench", ...context.argv],
    seed: plan.seed,
    environment,
    skipped,
    rows,
  };
}

/**
 * Throws UsageError if `--case` is out of range. This check runs last, because the number of cases
 * is known only after a store has been created.
 */
function checkCase({ only }: FaultPlan, [row]: readonly FaultRow[]): void {
  // `possible` is the number of cases that exist for this fault and engine.
  const { possible = 0, fault, engine } = row ?? {};
  if (only === undefined || possible === 0 || only < possible) return;
  const count = `fault "${fault}" has ${formatCount(possible)} cases for ${engine}`;
  throw new UsageError(`--case must be from 0 to ${possible - 1}, got ${only}: ${count}`);
}

interface InjectionOptions {
  readonly engines: ReadonlyMap<FaultSuiteEngine, Variant>;
  /** Receives the engines for which a store cannot be created. */
  readonly skipped: FaultResult["skipped"];
  readonly dir: string;
}

/**
 * Tests up to one engine per core concurrently. Returns the rows ordered by engine, then by fault.
 */
async function injectFaults(
  context: FaultContext,
  plan: FaultPlan,
  { engines: variants, skipped, dir }: InjectionOptions,
): Promise<FaultRow[]> {
  const engines = [...variants.keys()];
  const { faults, only, durability, seconds, seed, settings } = plan;
  const { clock, signal } = context;
  const concurrency = Math.min(os.availableParallelism(), engines.length);
  const batches = Math.ceil(engines.length / concurrency);
  context.onBegin(engines.length * faults.length);
  const options = {
    durability,
    seed,
    faults,
    dir,
    signal,
    clock,
    limits: FAULT_SUITE_LIMITS,
    secondsPerFault: seconds / batches / faults.length,
    ...(only === undefined ? {} : { only }),
    formatReproCommand: (engine: FaultSuiteEngine, fault: FaultName, n: number) => {
      const engineSettings = settings.filter((text) =>
        parseSettings([text], plan.names).has(engine.specifier),
      );
      const entry = formatEntry(variants.get(engine)!);
      const caseArgs = ["--engines", entry, "--benchmarks", fault, "--case", `${n}`];
      const runArgs = ["--durability", durability, "--seed", `${seed}`];
      const settingArgs = engineSettings.flatMap((text) => ["--setting", text]);
      const args = ["engines", "--suite", "faults", ...caseArgs, ...runArgs, ...settingArgs];
      return `${context.program} ${formatCommand(args)}`;
    },
  };
  const rows = new Map<FaultSuiteEngine, FaultRow[]>(engines.map((engine) => [engine, []]));
  // Rows are collected as they arrive, because an engine may fail permanently partway through.
  const onRow = (engine: FaultSuiteEngine, row: FaultRow): void => {
    rows.get(engine)!.push(row);
    context.onRow(row);
  };
  const pendingEngines = engines.values();
  const work = async (): Promise<void> => {
    for (const engine of pendingEngines) {
      try {
        await runFaultSuiteOnEngine(engine, { ...options, onRow: (row) => onRow(engine, row) });
      } catch (error) {
        const isUnavailable = error instanceof EngineError && error.code === "ENGINE_UNAVAILABLE";
        const reason = isUnavailable ? "not installed" : (error as Error).message;
        skipped.push({ engine: engine.name, reason });
      }
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  return [...rows.values()].flat();
}
