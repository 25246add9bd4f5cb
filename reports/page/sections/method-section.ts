import {
  ABSENT,
  formatBytes,
  formatCommand,
  formatCount,
  formatDigits,
  formatInstant,
  formatNanoseconds,
} from "../../format.ts";
import { listResumeTimes } from "../../model/published.ts";
import type { Result } from "../../model/result.ts";
import { capitalize } from "../../text/lead-text.ts";
import { renderGlossary } from "../html/glossary.ts";
import { html, type Markup, renderPanel } from "../html/markup.ts";
import { renderTable } from "../html/table.ts";

export function renderMethodSection(results: readonly Result[], labels: readonly string[]): Markup {
  const renderGrid = (tables: Markup | readonly Markup[]) =>
    html`<div class="settings-grid">${tables}</div>`;
  const all = renderGrid(renderConfigurationTables(results, labels));
  const environments = results.map(listEnvironmentSettings);
  const machine = renderGrid(renderSettingsTable("Environment", environments, labels));
  return html`<section id="method"><h2>How it was measured</h2>
${renderCommands(results, labels)}
${renderPanel("settings", "All settings", "including defaults, named as in result.json", all)}
${renderPanel("environment", "Environment", "machine, OS and software versions", machine)}
${renderPanel("words", "Glossary", "the terms used on this page", renderGlossary())}</section>`;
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
  const { environment } = result;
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
  return capitalize(name.replace(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`));
}
