// Declares what each command does with the paths on its command line, for the guard for outputs.
// A test fails for a flag or an argument that takes a path and is missing here.
//
// An input that another file names, such as the trace of an experiment, needs no entry: it is
// protected because no output is of its kind.

import path from "node:path";
import type { OptionValues } from "commander";
import { FILE_KINDS, type FileKind } from "../system/output/file-kinds.ts";
import type { FolderEntry } from "../system/output/outputs.ts";
import {
  BENCHMARK_ENTRIES,
  DERIVED_ENTRIES,
  FAULT_ENTRIES,
  JOURNAL_ENTRIES,
  PAGE_ENTRY,
} from "../system/output/report-entries.ts";

/** The workflow of `new gate` uploads this path. */
export const FLAME_GRAPH_FILE = "results/gate-flame-graph.html";

type PathRole =
  | { readonly type: "input"; readonly listFiles: (given: string) => readonly string[] }
  /** It belongs to a store, a cluster, a site or a project, whose own code protects it. */
  | { readonly type: "managed" }
  /** Without a kind, the command checks the content itself, and updates it in place. */
  | { readonly type: "file"; readonly kind: FileKind | undefined }
  /** A file for the command itself, which may update the file that the command came from. */
  | { readonly type: "saved command" }
  /** A file that gets Markdown appended. Its kind is loaded on demand, as it needs all readers. */
  | { readonly type: "summary" }
  | {
      readonly type: "folder";
      readonly listEntries: (flags: OptionValues) => readonly FolderEntry[];
    };

type PathRoles = Readonly<Record<string, PathRole>>;

const INPUT: PathRole = { type: "input", listFiles: (given) => [given] };
/** A file, or a folder that stands for the result in it. */
const RESULT: PathRole = {
  type: "input",
  listFiles: (given) => [given, path.join(given, "result.json"), path.join(given, "faults.json")],
};
/** Built-in names such as `lsm` and files, also in a list, in `MODULE#ADDRESS` or `--flag=FILE`. */
const NAMES: PathRole = {
  type: "input",
  listFiles: (given) => given.split(/[,#=]/).filter((name) => /[./]/.test(name)),
};
const MANAGED: PathRole = { type: "managed" };
const UPDATED: PathRole = { type: "file", kind: undefined };

function declareFile(kind: FileKind): PathRole {
  return { type: "file", kind };
}

function declareFolder(...entries: readonly FolderEntry[]): PathRole {
  return { type: "folder", listEntries: () => entries };
}

/** The names depend on the inputs, so the command adds them once it has read those. */
const FOLDER_NAMED_BY_INPUTS = declareFolder();

const RESUMABLE_ENTRIES = [...BENCHMARK_ENTRIES, ...JOURNAL_ENTRIES];
const HISTORY_ENTRY = { name: "histories", pattern: /^run-\d+\.jsonl$/, kind: FILE_KINDS.history };

export function listRunEntries({ histories }: OptionValues): readonly FolderEntry[] {
  return histories ? [...RESUMABLE_ENTRIES, HISTORY_ENTRY] : RESUMABLE_ENTRIES;
}

/** Flags that mean the same in every command that has them. */
const SHARED_ROLES: PathRoles = {
  "--action-json": declareFile(FILE_KINDS.actionJson),
  "--bencher-json": declareFile(FILE_KINDS.bencherJson),
  "--junit": declareFile(FILE_KINDS.gateJunit),
  "--summary": { type: "summary" },
  "--save": { type: "saved command" },
  "--dir": MANAGED,
  "--keep": MANAGED,
  "--ca-key": MANAGED,
  "--benchmarks": NAMES,
  "--cluster-tls": NAMES,
  "--costs": NAMES,
  "--engine": NAMES,
  "--engines": NAMES,
  "--latency": NAMES,
  "--result-file": INPUT,
  "--shared": INPUT,
  "--store": NAMES,
  "--tls": NAMES,
  "--trace": INPUT,
  "--workload": {
    type: "input",
    // YCSB's files have no extension, so any value may be a file.
    listFiles: (given) => given.split(",").map((name) => name.trim()),
  },
  "-P": INPUT,
};

/** The roles are keyed by the command's full name, and then by flag or `<argument>`. */
const COMMAND_ROLES: Readonly<Record<string, PathRoles>> = {
  start: { "--out": declareFolder(...BENCHMARK_ENTRIES) },
  choose: { "<file>": INPUT, "--out": declareFolder(...BENCHMARK_ENTRIES) },
  engines: {
    "--out": {
      type: "folder",
      listEntries: ({ suite }) => (suite === "faults" ? FAULT_ENTRIES : RESUMABLE_ENTRIES),
    },
  },
  "ycsb load": { "--out": declareFolder(...BENCHMARK_ENTRIES) },
  "ycsb run": { "--out": declareFolder(...BENCHMARK_ENTRIES) },
  run: {
    // A rerun into the folder of its original has a check of its own, with better advice.
    "<file>": INPUT,
    "--merge": MANAGED,
    "--supply": NAMES,
    "--out": { type: "folder", listEntries: listRunEntries },
  },
  quorum: {
    // The name of a cost profile depends on the engine, so `--calibrate` guards its file itself.
    "--out": {
      type: "folder",
      listEntries: ({ calibrate }) => (calibrate ? [] : RESUMABLE_ENTRIES),
    },
  },
  trace: {
    "<file>": INPUT,
    "--save-model": declareFile(FILE_KINDS.traceModel),
    "--out": declareFolder(PAGE_ENTRY, {
      name: "description.json",
      kind: FILE_KINDS.traceDescription,
    }),
  },
  sim: {
    // The command refuses to replace any history.
    "--histories": declareFolder({ name: ".", pattern: /^history-\d+\.jsonl$/, kind: undefined }),
    "--ledger": UPDATED,
    "--out": declareFolder({ name: "result.json", kind: FILE_KINDS.simResult }, ...DERIVED_ENTRIES),
  },
  report: { "<dir>": RESULT, "--claims": INPUT, "--out": FOLDER_NAMED_BY_INPUTS },
  charts: { "<result>": RESULT, "--out": FOLDER_NAMED_BY_INPUTS },
  publish: { "<result>": RESULT, "--to": MANAGED },
  "gate compare": { "<base>": RESULT, "<head>": RESULT },
  "gate ab": { "<command>": NAMES, "--base": MANAGED, "--head": MANAGED },
  "gate calibrate": { "<command>": NAMES, "--result": RESULT },
  "gate history": {
    "--add": RESULT,
    "--series": INPUT,
    "--db": declareFile(FILE_KINDS.gateHistory),
    "--out": declareFolder({ name: "trends.html", kind: FILE_KINDS.page }),
  },
  "gate baseline": { "<result>": RESULT },
  "new engine": { "<dir>": MANAGED },
  "new gate": { "<dir>": MANAGED },
  settings: { "<engines>": NAMES },
  conform: { "<module>": NAMES },
  "check-history": { "<file>": INPUT },
  hlog: { "<file>": INPUT },
  node: { "--config": INPUT },
  "cluster restore": { "--config": INPUT },
  verify: { "<dir>": INPUT },
  repair: { "<dir>": INPUT, "--out": MANAGED },
};

/** @param name a flag such as `--out`, or an argument such as `<file>` */
export function findPathRole(commandName: string, name: string): PathRole | undefined {
  return COMMAND_ROLES[commandName]?.[name] ?? SHARED_ROLES[name];
}
