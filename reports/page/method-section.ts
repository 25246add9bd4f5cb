// Renders the methodology section: the settings that the user gave, the command, all settings, the
// machine, and a glossary.

import { cacheOf, spread } from "../analysis/groups.ts";
import { RANKING_RUNS_MIN } from "../analysis/verdict.ts";
import { resumeTimes } from "../model/published.ts";
import type { Environment, Result, Row } from "../model/result.ts";
import {
  ABSENT,
  formatBytes,
  formatCommand,
  formatCount,
  formatDigits,
  formatDuration,
  formatInstant,
  formatNanoseconds,
} from "../text/format.ts";
import { html, type Markup, panel } from "./markup.ts";

export function methodSection(results: readonly Result[], labels: readonly string[]): Markup {
  const given = results.map((result) => {
    const settings = givenSettings(result.command);
    return namesFile(settings) ? new Map([...settings, ...runSettings(result.rows)]) : settings;
  });
  const isSet = given.some((settings) => settings.size > 0);
  const others = given.some(namesFile)
    ? 'All other settings come from the file or have their defaults; see "All settings" below.'
    : `${isSet ? "All other settings" : "All settings"} had their default values.`;
  const grid = (tables: Markup | readonly Markup[]) =>
    html`<div class="settings-grid">${tables}</div>`;
  const all = grid(configurationTables(results, labels));
  const machine = grid(environmentTable(results, labels));
  return html`<section id="method"><h2>How it was measured</h2>
${isSet ? settingsTable("Settings", given, labels) : undefined}
<p class="legend-text">${others}</p>
${commands(results, labels)}
${panel("settings", "All settings", "including defaults, named as in result.json", all)}
${panel("environment", "Environment", "machine, OS and software versions", machine)}
${panel("words", "Glossary", "the terms used on this page", glossary())}</section>`;
}

/** Flags that only control where the result is written and how progress is shown. */
const NOT_SETTINGS: ReadonlySet<string> = new Set(["out", "json", "live", "watch", "s"]);
/** Flags that take no value, so a following argument is positional, such as a file. */
const SWITCHES: ReadonlySet<string> = new Set([
  ...["json", "live", "watch", "histories", "histogram", "db-bench", "load", "predict", "s", "t"],
]);

/** Extracts the settings from a command line: `--value-size 1KB` becomes "value size: 1KB". */
function givenSettings([, verb = "", ...words]: readonly string[]): Settings {
  const settings = new Map<string, string>();
  const add = (flag: string, value: string) => {
    if (NOT_SETTINGS.has(flag)) return;
    const name = flag.replaceAll("-", " ");
    settings.set(name, settings.has(name) ? `${settings.get(name)}, ${value}` : value);
  };
  const parse = (word: string) => /^--?([a-zA-Z][\w-]*)(?:=(.*))?$/s.exec(word);
  for (let i = 0; i < words.length; i++) {
    const [, flag, given] = parse(words[i]!) ?? [];
    const next = words[i + 1];
    if (flag === undefined) add(verb, words[i]!);
    else if (given !== undefined) add(flag, given);
    else if (SWITCHES.has(flag) || next === undefined || parse(next)) add(flag, "yes");
    else {
      add(flag, next);
      i++;
    }
  }
  return settings;
}

/** Returns whether the command read settings from a file, which the report does not include. */
function namesFile(given: Settings): boolean {
  return ["run", "choose", "P"].some((name) => given.has(name));
}

const RUN_SETTINGS: Readonly<Record<string, (row: Row) => string | undefined>> = {
  workload: ({ benchmark }) => benchmark,
  records: ({ records }) => formatCount(records),
  value: ({ valueBytes }) => formatBytes(valueBytes),
  durability: ({ durability }) => durability,
  cache: (row) => (cacheOf(row) === undefined ? undefined : formatBytes(cacheOf(row))),
  memory: ({ memoryBytes }) => (memoryBytes === undefined ? undefined : formatBytes(memoryBytes)),
  clients: ({ concurrency }) => formatCount(concurrency),
  load: ({ loop }) => `${loop.kind} loop`,
};

/**
 * Returns the main settings of the runs, named as in an experiment file. A setting that varies
 * between runs lists all of its values.
 */
function runSettings(rows: readonly Row[]): Settings {
  if (rows.length === 0) return new Map();
  const settings = new Map(
    Object.entries(RUN_SETTINGS).flatMap(([name, read]) => {
      const values = [...new Set(rows.flatMap((row) => read(row) ?? []))];
      return values.length === 0 ? [] : [[name, values.join(", ")] as const];
    }),
  );
  const measured = rows.filter(({ failure }) => failure === undefined);
  const times = spread(measured.map(({ elapsedNs }) => elapsedNs / 1e6));
  if (times === undefined) return settings;
  const ends = new Set([times.min, times.max].map(formatDuration));
  return settings.set("run duration", [...ends].join(" to "));
}

function commands(results: readonly Result[], labels: readonly string[]): Markup {
  const each = results.map((result, i) => {
    const label = results.length > 1 ? html`<p>${labels[i]}</p>` : undefined;
    const command = formatCommand(result.command);
    return html`${label}<pre><code>${command}</code></pre><p>Seed ${result.seed}</p>`;
  });
  return html`<div class="command" id="command"><h3>Command</h3>${each}</div>`;
}

/** Values of settings by name, in order. */
type Settings = ReadonlyMap<string, string>;

/** Renders the machine, operating system and software versions, with one column per result. */
function environmentTable(results: readonly Result[], labels: readonly string[]): Markup {
  const columns = results.map((result) => environmentSettings(result));
  return settingsTable("Environment", columns, labels);
}

/**
 * Renders all settings of the results. A setting that is itself a group, such as the properties of
 * a workload, gets its own table.
 */
function configurationTables(results: readonly Result[], labels: readonly string[]): Markup[] {
  const plain = results.map((result) => plainSettings(result.config));
  const groupNames = new Set(
    results.flatMap((result) =>
      Object.keys(result.config).filter((name) => isGroup(result.config[name])),
    ),
  );
  const tables: Markup[] = [];
  if (plain.some((settings) => settings.size > 0)) {
    tables.push(settingsTable("Settings", plain, labels));
  }
  for (const name of groupNames) {
    const columns = results.map((result) => {
      const group = result.config[name];
      return isGroup(group) ? flatten(group) : new Map<string, string>();
    });
    tables.push(settingsTable(titleCase(name), columns, labels));
  }
  return tables;
}

function settingsTable(
  caption: string,
  columns: readonly Settings[],
  labels: readonly string[],
): Markup {
  const names = new Set(columns.flatMap((settings) => [...settings.keys()]));
  const titles = labels.map((label) => html`<th>${label}</th>`);
  const head =
    columns.length > 1 ? html`<thead><tr><th>Name</th>${titles}</tr></thead>` : undefined;
  const rows = [...names].map((name) => {
    const values = columns.map((settings) => settings.get(name) ?? ABSENT);
    const differs = new Set(values).size > 1 ? html` class="differs"` : undefined;
    const cells = values.map((value) => html`<td class="t">${value}</td>`);
    return html`<tr${differs}><th scope="row">${name}</th>${cells}</tr>`;
  });
  return html`<div class="scroll" tabindex="0">
<table class="settings"><caption>${caption}</caption>${head}
<tbody>${rows}</tbody></table></div>`;
}

function environmentSettings(result: Result): Settings {
  const environment: Environment = result.environment;
  const git =
    environment.gitCommit === undefined
      ? undefined
      : `${environment.gitCommit}${environment.gitDirty ? ", with uncommitted changes" : ""}`;
  const entries: [string, string | undefined][] = [
    ["Started", formatInstant(result.startedAt)],
    ["Resumed", resumeTimes(result).map(formatInstant).join(", ") || undefined],
    ["Finished", formatInstant(result.finishedAt)],
    ["CPU", environment.cpuModel],
    ["Cores", formatCount(environment.cores)],
    ["Memory", formatBytes(environment.memoryBytes)],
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

function plainSettings(config: Result["config"]): Settings {
  const entries = Object.entries(config).filter(([, value]) => !isGroup(value));
  return new Map(entries.map(([name, value]) => [name, settingText(value)]));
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
      flat.set(`${prefix}${name}`, settingText(value));
    }
  }
  return flat;
}

function settingText(value: unknown): string {
  if (value === undefined || value === null) return ABSENT;
  if (typeof value === "string") return value === "" ? "(empty)" : value;
  if (Array.isArray(value) && value.every((each) => !isGroup(each) && !Array.isArray(each))) {
    return value.map(settingText).join(", ");
  }
  return typeof value === "object" ? JSON.stringify(value) : String(value);
}

/** `workloadProperties` -> `Workload properties`. */
function titleCase(name: string): string {
  const words = name.replace(
    /([a-z])([A-Z])/g,
    (_, a: string, b: string) => `${a} ${b.toLowerCase()}`,
  );
  return words.charAt(0).toUpperCase() + words.slice(1);
}

const WORDS: readonly (readonly [string, string])[] = [
  [
    "The fastest",
    `A ranking needs ${RANKING_RUNS_MIN} runs of each store, and pairs the runs of the same ` +
      "repeat. A store is ahead of another if their ratio is at least 1.05 and its confidence " +
      "interval excludes 1. The intervals of all pairs in a workload hold jointly with 95 % " +
      "confidence, or 99 % for the choose and start commands.",
  ],
  ["Equivalent", "The entire confidence interval of the ratio is within 5 % of 1."],
  [
    "Inconclusive",
    "The runs show neither a difference nor equivalence. The stores may differ by any ratio " +
      "within the interval.",
  ],
  ["Service time", "The time from sending an operation until it completes."],
  [
    "Response time",
    "The time from an operation's scheduled start until it completes, including any queueing " +
      "delay. Measured in open loop only.",
  ],
  [
    "Closed loop",
    "Each client sends its next operation when the previous one " +
      "completes, so a slow store receives less load.",
  ],
  [
    "Open loop",
    "Operations are scheduled at a fixed arrival rate, whether or not the store keeps up.",
  ],
  ["Warm-up", "Shown in the charts, but excluded from all metrics."],
  [
    "Durability",
    "When a write is acknowledged. memory: once it is in the process's memory. os: once the " +
      "write call has returned, so it survives a killed process. group: after a sync shared by " +
      "all waiting writes. sync: after a sync of its own.",
  ],
  [
    "Latencies",
    "Taken from histograms with three significant digits, accurate to 0.1 %. " +
      "With several runs, the tables show the median of the runs' percentiles, " +
      "and the percentile curve merges the runs.",
  ],
  [
    "Flush, compaction, merge, snapshot, stall",
    "Background work in an engine. A flush writes memory to a table. A compaction " +
      "merges tables of one level into the next. A merge rewrites segments without " +
      "their dead records. A snapshot writes all of memory to a file. A stall blocks " +
      "writers until this work has caught up.",
  ],
  [
    "Write, read, space amplification",
    "Bytes written to files, read from files, and kept on disk, divided by the bytes that " +
      "the user wrote, read, and stored. For a cluster, the bytes of all nodes are divided by " +
      "the bytes that clients wrote and read, counted once. A cluster's space amplification is " +
      "unknown, because nodes do not distinguish replicas from distinct keys.",
  ],
];

function glossary(): Markup {
  const items = WORDS.map(([word, meaning]) => html`<dt>${word}</dt><dd>${meaning}</dd>`);
  return html`<dl>${items}</dl>`;
}
