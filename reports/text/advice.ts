// Names a setting as the command that was run takes it: as a flag, or as a key of its file. Text
// that several commands can show must not spell a flag itself.

import type { MeasuredBy, MeasuringCommand } from "../analysis/measured-by.ts";
import type { RowProblem } from "../analysis/validity.ts";
import type { Note, NoteFix } from "../model/row/row-notes.ts";

interface SettingNames {
  /** The commands that have the flag. */
  readonly commands: readonly MeasuringCommand[];
  /** The key in an experiment file, which `run` takes if it is not among `commands`. */
  readonly key?: string;
  /** YCSB's own flag for it. */
  readonly ycsb?: string;
}

const OWN_WORKLOAD = ["engines", "choose", "quorum"] as const;

/** These are the settings that advice may name. The key of each is the name of its flag. */
export const ADVISED_SETTINGS = {
  agents: { commands: ["run"] },
  batch: { commands: OWN_WORKLOAD, key: "workload.batch" },
  cache: { commands: ["engines", "choose", "ycsb"], key: "cache" },
  clients: { commands: [...OWN_WORKLOAD, "start"], key: "load.clients", ycsb: "-threads" },
  conflicts: { commands: ["engines", "quorum", "ycsb"], key: "keyspace.conflicts" },
  cores: { commands: ["engines", "choose", "start", "ycsb"], key: "load.cores" },
  "key-shape": { commands: OWN_WORKLOAD, key: "workload.keyShape" },
  misses: { commands: OWN_WORKLOAD, key: "workload.misses" },
  "multi-get": { commands: OWN_WORKLOAD, key: "workload.multiGet" },
  operations: { commands: ["engines", "quorum"], key: "workload.operations" },
  rate: { commands: OWN_WORKLOAD, key: "load.rate", ycsb: "-target" },
  repeat: { commands: ["engines", "quorum", "run"] },
  "scan-mode": { commands: OWN_WORKLOAD, key: "workload.scanMode" },
  "think-time": { commands: [...OWN_WORKLOAD, "start", "ycsb"], key: "load.thinkTime" },
  "wait-for-compactions": {
    commands: [...OWN_WORKLOAD, "start", "ycsb"],
    key: "load.waitForCompactions",
  },
  wan: { commands: ["quorum"], key: "cluster.wan" },
} as const satisfies Record<string, SettingNames>;

export type AdvisedSetting = keyof typeof ADVISED_SETTINGS;

/** @param value an example; true for a switch */
type NameSetting = (setting: AdvisedSetting, value?: string | number | true) => string;

/** Returns `--wan 40ms` or `cluster.wan: 40ms`; undefined if the command lacks the setting. */
export function nameSetting(
  { command, isSaved }: MeasuredBy,
  ...[setting, value]: Parameters<NameSetting>
): string | undefined {
  const { commands, key, ycsb }: SettingNames = ADVISED_SETTINGS[setting];
  const formatKey = (name: string) => (value === undefined ? name : `${name}: ${value}`);
  const ownFlag = commands.includes(command) ? `--${setting}` : undefined;
  const flag = (command === "ycsb" && ycsb) || ownFlag;
  if (flag === undefined) return command === "run" && key ? formatKey(key) : undefined;
  if (isSaved && !commands.includes("run"))
    return `${formatKey(flag.replace(/^-+/, ""))} (in the saved command)`;
  return value === undefined || value === true ? flag : `${flag} ${value}`;
}

/** Returns what `write` returns, or "" if the command lacks a setting that it names. */
export function advise(by: MeasuredBy, write: (name: NameSetting) => string): string {
  let isPossible = true;
  const text = write((...args) => {
    const name = nameSetting(by, ...args);
    if (name === undefined) isPossible = false;
    return name ?? "";
  });
  return isPossible ? text : "";
}

/** A trial does not know its command, so its notes store only the name of their fix. */
const NOTE_FIXES: Readonly<Record<NoteFix, (name: NameSetting) => string>> = {
  "key-shape": (name) =>
    `for keys like hashes or timestamps, use ${name("key-shape", "random")} or rising`,
  "more-cache": (name) => `lower write_buffer_size or raise ${name("cache")}`,
  "more-clients": (name) => `unless the store is overloaded, raise ${name("clients")}`,
  "more-generators": (name) =>
    `use fewer ${name("clients")}, or add generators with ${name("cores")}`,
};

/** Returns the text of a row's note, with its fix if the command allows it. */
export function formatNoteWithFix({ text, fix = "" }: Note, by: MeasuredBy): string {
  const advice = Object.hasOwn(NOTE_FIXES, fix) ? advise(by, NOTE_FIXES[fix as NoteFix]) : "";
  return advice === "" ? text : `${text}; ${advice}`;
}

const PROBLEM_FIXES: Partial<Record<RowProblem["kind"], (name: NameSetting) => string>> = {
  "compactions behind": (name) =>
    `To measure them in a steady state, add ${name("wait-for-compactions", true)}.`,
  "time limit": () => "To let the runs finish, raise their time limit, or use fewer records.",
  "too few samples": () => "To get enough samples, lengthen the runs.",
};

/** Says what would make the values usable, for the problems that a setting can remove. */
export function listFixes(problems: readonly RowProblem[], by: MeasuredBy): string[] {
  return problems.flatMap(({ kind }) => advise(by, PROBLEM_FIXES[kind] ?? (() => "")) || []);
}
