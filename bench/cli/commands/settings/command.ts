// `ringbench settings [ENGINE...]`: prints the settings and profiles that engines declare.

import { Command } from "commander";
import {
  findMalformedDeclaration,
  getDeclaredProfiles,
  getDeclaredSettings,
} from "../../../../engines/declarations.ts";
import { DRIVER_NAMES, isDriverBuilt } from "../../../../engines/drivers/catalog.ts";
import type { EngineModule } from "../../../../engines/engine.ts";
import { getSettingDefault } from "../../../../engines/options.ts";
import { engineNames, isBuiltInDriver, loadEngine } from "../../../../engines/registry.ts";
import type {
  DeclaredEngine,
  SettingsDocument,
} from "../../../../reports/model/engine-settings.ts";
import { expandEngineGroups } from "../../../spec/engine-groups.ts";
import { parseBytes, warnOfTinyCache } from "../../../spec/numbers.ts";
import { type Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { provideNamedEngines } from "../../terminal/named-engines.ts";
import {
  formatProfileArgs,
  formatSettingDefault,
  formatSettingRange,
  formatSettingValue,
} from "./text.ts";

const EXAMPLE = `
Examples:
  $ ringbench settings
  $ ringbench settings lsm rocksdb --cache 1GiB
  $ ringbench settings docs/examples/tiny-engine.ts --json

To change one, use --setting ENGINE.NAME=VALUE. \`ringbench choose --try\` tests the profiles.`;

interface SettingsFlags {
  readonly cache: string;
  readonly json?: true;
}

export function createSettingsCommand(context: CliContext, _done: (exit: Exit) => void): Command {
  return new Command("settings")
    .argument(
      "[engines...]",
      "engines, groups, or paths of your own modules (default: built-in engines and built drivers)",
    )
    .option("--cache <size>", "cache size, on which some defaults and profiles depend", "32MiB")
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action(async (given: readonly string[], flags: SettingsFlags) => {
      const cacheBytes = parseBytes("--cache", flags.cache, { min: 0 });
      warnOfTinyCache(context, cacheBytes);
      const isReady = (name: string) => isBuiltInDriver(name) && isDriverBuilt(name);
      const names =
        given.length > 0
          ? expandEngineGroups(given)
          : [...engineNames(), ...DRIVER_NAMES.filter(isReady)];
      await provideNamedEngines(context, names);
      const modules: EngineModule[] = [];
      for (const name of names) modules.push(await loadAndValidate(name, cacheBytes));
      if (flags.json) {
        const engines = modules.map((module) => describeEngine(module, cacheBytes));
        const document: SettingsDocument = { cacheBytes, engines };
        context.out(`${JSON.stringify(document)}\n`);
        return;
      }
      const title = `Defaults and profiles for ${formatSettingValue("Bytes", cacheBytes)} of cache`;
      const parts = modules.map((module) => formatEngine(module, cacheBytes).join("\n"));
      context.out(`${[title, ...parts].join("\n\n").replaceAll("`", "")}\n`);
    });
}

/**
 * Loads an engine, and validates its declarations for this cache size. `loadEngine` validates a
 * user's module only for the default size.
 */
async function loadAndValidate(name: string, cacheBytes: number): Promise<EngineModule> {
  const module = await loadEngine(name);
  const problem = findMalformedDeclaration(module, cacheBytes);
  if (problem === undefined) return module;
  throw new UsageError(`engine ${name} with a cache of ${cacheBytes} bytes: ${problem}`);
}

function describeEngine(module: EngineModule, cacheBytes: number): DeclaredEngine {
  const settings = Object.entries(getDeclaredSettings(module, cacheBytes)).map(([name, spec]) => {
    return [name, { ...spec, default: getSettingDefault(spec) }] as const;
  });
  return {
    name: module.name,
    description: module.description,
    differences: module.differences,
    settings: Object.fromEntries(settings),
    profiles: getDeclaredProfiles(module, cacheBytes),
  };
}

function formatEngine(module: EngineModule, cacheBytes: number): string[] {
  const lines = [`${module.name}: ${module.description}`];
  const { differences = [] } = module;
  if (differences.length > 0) lines.push("  unlike the engine's own defaults:");
  lines.push(...differences.map((each) => `      ${each}`));
  const specs = Object.entries(getDeclaredSettings(module, cacheBytes));
  if (specs.length === 0) lines.push("  declares no settings");
  for (const [name, spec] of specs) {
    const range = formatSettingRange(name, spec);
    lines.push(`  ${name}: ${spec.meaning}`, `      default  ${formatSettingDefault(name, spec)}`);
    if (range !== "") lines.push(`      range    ${range}`);
  }
  for (const profile of getDeclaredProfiles(module, cacheBytes)) {
    lines.push(`  profile ${profile.name}: ${formatProfileArgs(profile).join(" ")}`);
    lines.push(`      ${profile.why}`);
    if (profile.source !== undefined) lines.push(`      source   ${profile.source}`);
  }
  return lines;
}
