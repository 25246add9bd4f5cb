// How the figures came about: what the reader set, the command, all settings, the machine, and what
// the words mean.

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
    ? "Everything else is as the file says, or had its default: see all settings below."
    : `${isSet ? "Everything else" : "Everything"} had its default.`;
  const grid = (tables: Markup | readonly Markup[]) =>
    html`<div class="settings-grid">${tables}</div>`;
  const all = grid(configurationTables(results, labels));
  const machine = grid(environmentTable(results, labels));
  return html`<section id="method"><h2>How it was measured</h2>
${isSet ? settingsTable("Settings", given, labels) : undefined}
<p class="legend-text">${others}</p>
${commands(results, labels)}
${panel("settings", "All settings", "with their defaults, by the names in result.json", all)}
${panel("environment", "Environment", "the machine, its system and the versions", machine)}
${panel("words", "Words", "what the terms on this page mean", glossary())}</section>`;
}

/** Flags that say where a result goes and how its progress is shown. */
const NOT_SETTINGS: ReadonlySet<string> = new Set(["out", "json", "live", "watch", "s"]);
/** Flags without a value, after which a file may follow. */
const SWITCHES: ReadonlySet<string> = new Set([
  ...["json", "live", "watch", "histories", "histogram", "db-bench", "load", "predict", "s", "t"],
]);

/** What the reader set, in the words of the command: `value-size` `1KB` is "value size: 1KB". */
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

/** Whether a command got settings from a file, which the report does not have. */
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

/** What the runs had in common, by the names in an experiment file; else each of the values. */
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
  return settings.set("time of a run", [...ends].join(" to "));
}

function commands(results: readonly Result[], labels: readonly string[]): Markup {
  const each = results.map((result, i) => {
    const label = results.length > 1 ? html`<p>${labels[i]}</p>` : undefined;
    const command = formatCommand(result.command);
    return html`${label}<pre><code>${command}</code></pre><p>Seed ${result.seed}</p>`;
  });
  return html`<div class="command" id="command"><h3>Made with</h3>${each}</div>`;
}

/** Values of settings by name, in order. */
type Settings = ReadonlyMap<string, string>;

/** Machine, system and programs, one column per result. */
function environmentTable(results: readonly Result[], labels: readonly string[]): Markup {
  const columns = results.map((result) => environmentSettings(result));
  return settingsTable("Environment", columns, labels);
}

/**
 * All settings of the results. A setting that is itself a group, such as the properties of a
 * workload, gets its own table.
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
      : `${environment.gitCommit}${environment.gitDirty ? ", with changes not committed" : ""}`;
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
    ["Cost of reading the clock", formatNanoseconds(environment.clockCostNs)],
    ["Smallest step of the clock", formatNanoseconds(environment.clockStepNs)],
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
    `A ranking needs ${RANKING_RUNS_MIN} runs of each store, and compares the runs of one ` +
      "repeat with each other. A store is ahead of another if their ratio is at least 1.05 and " +
      "its interval excludes 1. The intervals of all pairs of a workload hold together with " +
      "95 % confidence; those of choose and start, with 99 %.",
  ],
  ["Equivalent", "The whole interval of the ratio is within 5 % of 1."],
  [
    "Inconclusive",
    "The runs show neither a difference nor equivalence. The stores may differ by any ratio " +
      "within the interval.",
  ],
  ["Service time", "From sending an operation to its answer."],
  [
    "Response time",
    "From the moment at which the operation was due by the offered load to its answer: " +
      "the wait in the queue is in it. In open loop only.",
  ],
  [
    "Closed loop",
    "Each client sends its next operation when the last one is answered: " +
      "a slow store is asked less.",
  ],
  ["Open loop", "Operations are due at a given rate, whether the store keeps up or not."],
  ["Warm-up", "Run and shown, but in no figure."],
  [
    "Durability",
    "memory: in the process. os: the write call has returned; survives a kill. " +
      "group: a sync shared by all that wait. sync: a sync of its own.",
  ],
  [
    "Latencies",
    "From histograms with three significant digits: within 0.1 %. Of several runs the tables " +
      "give the median of the runs' percentiles; the percentile curve merges the runs.",
  ],
  [
    "Flush, compaction, merge, snapshot, stall",
    "What engines do by themselves: write memory to a table, merge tables of one level into " +
      "the next, rewrite segments without what is dead, write all of memory to a file, and let " +
      "writers wait until such work has caught up.",
  ],
  [
    "Write, read, space amplification",
    "Bytes written to files, read from files, and kept on disk, over the bytes that the user " +
      "wrote, read, and has stored. Of a cluster: the bytes of all nodes over those that clients " +
      "wrote and read, each once; how much space that takes is not known, since no node tells " +
      "copies from keys.",
  ],
];

function glossary(): Markup {
  const items = WORDS.map(([word, meaning]) => html`<dt>${word}</dt><dd>${meaning}</dd>`);
  return html`<dl>${items}</dl>`;
}
