// Renders the methodology section: the settings that the user gave, the command, all settings, the
// machine, and a glossary.

import { computeSpread, formatValueSize } from "../../analysis/groups.ts";
import {
  ABSENT,
  formatBytes,
  formatCommand,
  formatCount,
  formatDigits,
  formatDuration,
  formatInstant,
  formatNanoseconds,
} from "../../format.ts";
import { listResumeTimes } from "../../model/published.ts";
import type { Environment, Result, Row } from "../../model/result.ts";
import { getConditionsKey, getKnownCacheBytes } from "../../stored/conditions.ts";
import { renderGlossary } from "../html/glossary.ts";
import { html, type Markup, renderPanel } from "../html/markup.ts";
import { renderTable } from "../html/table.ts";

export function renderMethodSection(results: readonly Result[], labels: readonly string[]): Markup {
  const given = results.map((result) => {
    const settings = parseGivenSettings(result.command);
    return usesSettingsFile(settings)
      ? new Map([...settings, ...collectRunSettings(result.rows)])
      : settings;
  });
  const hasGivenSettings = given.some((settings) => settings.size > 0);
  const defaultsNote = given.some(usesSettingsFile)
    ? 'All other settings come from the file or have their defaults; see "All settings" below.'
    : `${hasGivenSettings ? "All other settings" : "All settings"} had their default values.`;
  const renderGrid = (tables: Markup | readonly Markup[]) =>
    html`<div class="settings-grid">${tables}</div>`;
  const all = renderGrid(renderConfigurationTables(results, labels));
  const machine = renderGrid(renderEnvironmentTable(results, labels));
  return html`<section id="method"><h2>How it was measured</h2>
${hasGivenSettings ? renderSettingsTable("Settings", given, labels) : undefined}
<p class="legend-text">${defaultsNote}</p>
${renderCommands(results, labels)}
${renderPanel("settings", "All settings", "including defaults, named as in result.json", all)}
${renderPanel("environment", "Environment", "machine, OS and software versions", machine)}
${renderPanel("words", "Glossary", "the terms used on this page", renderGlossary())}</section>`;
}

/**
 * Flags that only control where the result is written and how progress is shown (`-s` is YCSB's
 * status flag).
 */
const OUTPUT_FLAGS: ReadonlySet<string> = new Set(["out", "json", "live", "watch", "verbose", "s"]);
/** Flags that take no value, so a following argument is positional, such as a file. */
const SWITCHES: ReadonlySet<string> = new Set([
  ...["json", "live", "watch", "histories", "histogram", "db-bench", "load", "predict", "s", "t"],
  "verbose",
]);

/** Extracts the settings from a command line: `--scan-length 10` becomes "scan length: 10". */
function parseGivenSettings([, commandName = "", ...args]: readonly string[]): Settings {
  const settings = new Map<string, string>();
  const add = (flag: string, value: string) => {
    if (OUTPUT_FLAGS.has(flag)) return;
    const name = flag.replaceAll("-", " ");
    settings.set(name, settings.has(name) ? `${settings.get(name)}, ${value}` : value);
  };
  const parse = (arg: string) => /^--?([a-zA-Z][\w-]*)(?:=(.*))?$/s.exec(arg);
  for (let i = 0; i < args.length; i++) {
    const [, flag, inlineValue] = parse(args[i]!) ?? [];
    const next = args[i + 1];
    if (flag === undefined) add(commandName, args[i]!);
    else if (inlineValue !== undefined) add(flag, inlineValue);
    else if (SWITCHES.has(flag) || next === undefined || parse(next)) add(flag, "yes");
    else {
      add(flag, next);
      i++;
    }
  }
  return settings;
}

/** Returns whether the command read settings from a file, which the report does not include. */
function usesSettingsFile(given: Settings): boolean {
  // `run` and `choose` take a file as their argument, and `-P` names a YCSB properties file.
  return ["run", "choose", "P"].some((name) => given.has(name));
}

const RUN_SETTINGS: Readonly<Record<string, (row: Row, same: Row[]) => string | undefined>> = {
  workload: ({ benchmark }) => benchmark,
  records: ({ records }) => formatCount(records),
  value: (_, same) => formatValueSize(same),
  durability: ({ durability }) => durability,
  cache: (row) =>
    getKnownCacheBytes(row) === undefined ? undefined : formatBytes(getKnownCacheBytes(row)),
  memory: ({ memoryBytes }) => (memoryBytes === undefined ? undefined : formatBytes(memoryBytes)),
  clients: ({ concurrency }) => formatCount(concurrency),
  load: ({ loop }) => `${loop.kind} loop`,
};

/**
 * Returns the main settings of the runs, named as in an experiment file. A setting that varies
 * between runs lists all of its values.
 */
function collectRunSettings(rows: readonly Row[]): Settings {
  if (rows.length === 0) return new Map();
  const sets = [...Map.groupBy(rows, getConditionsKey).values()];
  const settings = new Map(
    Object.entries(RUN_SETTINGS).flatMap(([name, read]) => {
      const values = [...new Set(sets.flatMap((same) => read(same[0]!, same) ?? []))];
      return values.length === 0 ? [] : [[name, values.join(", ")] as const];
    }),
  );
  const measured = rows.filter(({ failure }) => failure === undefined);
  const times = computeSpread(measured.map(({ elapsedNs }) => elapsedNs / 1e6));
  if (times === undefined) return settings;
  const bounds = new Set([times.min, times.max].map(formatDuration));
  return settings.set("run duration", [...bounds].join(" to "));
}

function renderCommands(results: readonly Result[], labels: readonly string[]): Markup {
  const blocks = results.map((result, i) => {
    const label = results.length > 1 ? html`<p>${labels[i]}</p>` : undefined;
    const command = formatCommand(result.command);
    return html`${label}<pre><code>${command}</code></pre><p>Seed ${result.seed}</p>`;
  });
  return html`<div class="command" id="command"><h3>Command</h3>${blocks}</div>`;
}

/** Values of settings by name, in order. */
type Settings = ReadonlyMap<string, string>;

/** Renders the machine, operating system and software versions, with one column per result. */
function renderEnvironmentTable(results: readonly Result[], labels: readonly string[]): Markup {
  const columns = results.map((result) => listEnvironmentSettings(result));
  return renderSettingsTable("Environment", columns, labels);
}

/**
 * Renders all settings of the results. A setting that is itself a group, such as the properties of
 * a workload, gets its own table.
 */
function renderConfigurationTables(
  results: readonly Result[],
  labels: readonly string[],
): Markup[] {
  const plain = results.map((result) => listUngroupedSettings(result.config));
  const groupNames = new Set(
    results.flatMap((result) =>
      Object.keys(result.config).filter((name) => isGroup(result.config[name])),
    ),
  );
  const tables: Markup[] = [];
  if (plain.some((settings) => settings.size > 0)) {
    tables.push(renderSettingsTable("Settings", plain, labels));
  }
  for (const name of groupNames) {
    const columns = results.map((result) => {
      const group = result.config[name];
      return isGroup(group) ? flatten(group) : new Map<string, string>();
    });
    tables.push(renderSettingsTable(toSentenceCase(name), columns, labels));
  }
  return tables;
}

export function renderSettingsTable(
  caption: string,
  columns: readonly Settings[],
  labels: readonly string[],
): Markup {
  const names = new Set(columns.flatMap((settings) => [...settings.keys()]));
  const rows = [...names].map((name) => {
    const values = columns.map((settings) => settings.get(name) ?? ABSENT);
    return { class: new Set(values).size > 1 ? "differs" : undefined, cells: [name, ...values] };
  });
  const head = columns.length > 1 ? ["Name", ...labels] : [];
  const textColumns = Array.from({ length: 1 + columns.length }, (_, i) => i);
  return renderTable({ class: "settings", caption, head, rows, textColumns });
}

function listEnvironmentSettings(result: Result): Settings {
  const environment: Environment = result.environment;
  const { memoryLimitBytes } = environment;
  const git =
    environment.gitCommit === undefined
      ? undefined
      : `${environment.gitCommit}${environment.gitDirty ? ", with uncommitted changes" : ""}`;
  const entries: [string, string | undefined][] = [
    ["Started", formatInstant(result.startedAt)],
    [
      "Resumed",
      (!result.merge && listResumeTimes(result).map(formatInstant).join(", ")) || undefined,
    ],
    ["Machines", result.merge && Object.keys(result.merge.machines).join(", ")],
    ["Finished", formatInstant(result.finishedAt)],
    ["CPU", environment.cpuModel],
    ["Cores", formatCount(environment.cores)],
    ["Memory", formatBytes(environment.memoryBytes)],
    ["Memory limit of the job", memoryLimitBytes ? formatBytes(memoryLimitBytes) : undefined],
    ["Platform", environment.platform],
    ["Kernel", environment.kernel],
    ["CPU governor", environment.governor],
    ["Huge pages", environment.hugePages],
    ["File system", environment.fileSystem],
    ["Node", environment.node],
    ["V8", environment.v8],
    ["ringbench", environment.ringbench],
    ["Git commit", git],
    ["Clock read overhead", formatNanoseconds(environment.clockCostNs)],
    ["Clock resolution", formatNanoseconds(environment.clockStepNs)],
    ["Load average at the start", formatDigits(environment.loadAverage)],
  ];
  return new Map(entries.filter((entry): entry is [string, string] => entry[1] !== undefined));
}

function listUngroupedSettings(config: Result["config"]): Settings {
  const entries = Object.entries(config).filter(([, value]) => !isGroup(value));
  return new Map(entries.map(([name, value]) => [name, formatSettingValue(value)]));
}

function isGroup(value: unknown): value is Record<string, unknown> {
  return value !== null && typeof value === "object" && !Array.isArray(value);
}

/** Flattens nested groups to their paths: `workloada.recordcount`. */
function flatten(group: Record<string, unknown>, prefix = ""): Map<string, string> {
  const flat = new Map<string, string>();
  for (const [name, value] of Object.entries(group)) {
    if (isGroup(value)) {
      for (const [path, text] of flatten(value, `${prefix}${name}.`)) flat.set(path, text);
    } else {
      flat.set(`${prefix}${name}`, formatSettingValue(value));
    }
  }
  return flat;
}

function formatSettingValue(value: unknown): string {
  if (value === undefined || value === null) return ABSENT;
  if (typeof value === "string") return value === "" ? "(empty)" : value;
  if (Array.isArray(value) && value.every((item) => !isGroup(item) && !Array.isArray(item))) {
    return value.map(formatSettingValue).join(", ");
  }
  return typeof value === "object" ? JSON.stringify(value) : String(value);
}

/** `workloadProperties` -> `Workload properties`. */
function toSentenceCase(name: string): string {
  const spaced = name.replace(
    /([a-z])([A-Z])/g,
    (_, a: string, b: string) => `${a} ${b.toLowerCase()}`,
  );
  return spaced.charAt(0).toUpperCase() + spaced.slice(1);
}
