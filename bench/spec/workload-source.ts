// Decides what a value of `--workload`, or an experiment's `workload`, refers to, and converts it
// to the settings of an experiment.
//
//  1. A built-in name is that workload, even if a file has the same name.
//  2. A file with the extension of a script is a workload file.
//  3. Other files are identified by their content, because YCSB's files and traces have no fixed
//     extension. A pipe is a trace, since reading from it here would consume it.

import fs from "node:fs";
import path from "node:path";
import { quoteShellArg } from "../../reports/format.ts";
import { AGEING, AGEING_BENCHMARKS } from "../../workloads/ageing/phases.ts";
import { CORE_NAME_PREFIX, isCatalogueName, WORKLOAD_NAMES } from "../../workloads/catalogue.ts";
import { DB_BENCHMARK_NAMES } from "../../workloads/db-bench/benchmarks.ts";
import { WorkloadError } from "../../workloads/errors.ts";
import { describeUnknownName } from "../../workloads/nearest.ts";
import { TRACE } from "../../workloads/patterns/trace.ts";
import { mergeProperties } from "../../workloads/properties.ts";
import { resolveProperties, type YcsbLevels } from "../../workloads/ycsb/core-settings.ts";
import { readInput } from "../system/input/input-file.ts";
import { isModelFile } from "../system/input/model-file.ts";
import { readModelSize } from "../system/input/trace-source.ts";
import { isWorkloadFile } from "../system/input/workload-file.ts";
import { UsageError } from "../system/usage.ts";
import { COMMAND_SETTINGS } from "./table.ts";

type WorkloadKind = "name" | "ycsb" | "code" | "trace" | "model";
type SizeName = "records" | "operations" | "value" | "time" | "clients" | "rate";
type Sizes = Readonly<Partial<Record<SizeName, string>>>;

export interface WorkloadSource {
  /** The value as the user wrote it. */
  readonly given: string;
  readonly kind: WorkloadKind;
  /** This field and the next two are settings of the experiment's `workload`. */
  readonly name: string;
  readonly trace?: string;
  readonly properties: Readonly<Record<string, string>>;
  /** The settings that the file gives, by the names of their flags. The user's own win. */
  readonly sizes: Sizes;
  /** The consistency levels of a YCSB file. */
  readonly levels?: YcsbLevels;
  readonly warnings: readonly string[];
}

export const BUILT_IN_WORKLOADS: readonly string[] = [
  ...new Set([...WORKLOAD_NAMES, ...DB_BENCHMARK_NAMES, AGEING, ...AGEING_BENCHMARKS]),
];
/** A larger file without the extension of a script can only be a trace. */
const INSPECTED_BYTES_MAX = 2 ** 20;

/** Never throws, and never executes the file. An unknown name has the kind `name`. */
export function findWorkloadKind(given: string): WorkloadKind {
  if (BUILT_IN_WORKLOADS.includes(given)) return "name";
  if (/\.[cm]?[jt]s$/.test(given)) return "code";
  // Node also imports a script without an extension.
  const mayBeCode = isWorkloadFile(given) && path.extname(given) === "";
  if (!fs.existsSync(given)) {
    if (mayBeCode) return "code";
    return /[./\\]/.test(given) && !isCatalogueName(given) ? "trace" : "name";
  }
  if (isModelFile(given)) return "model";
  const text = readSmallFile(given);
  if (mayBeCode && /^\s*(export\s|(module\.)?exports\b.*=)/m.test(text)) return "code";
  const firstLine = /^[ \t]*[^#!\s].*/m.exec(text)?.[0] ?? "";
  return given.endsWith(".properties") || /^\s*[a-z][\w.-]*\s*[=:]/i.test(firstLine)
    ? "ycsb"
    : "trace";
}

function readSmallFile(file: string): string {
  try {
    const stats = fs.statSync(file);
    return stats.isFile() && stats.size <= INSPECTED_BYTES_MAX
      ? readInput(file, { fatal: false })
      : "";
  } catch {
    // The reader of traces unpacks the file, or reports why it cannot be read.
    return "";
  }
}

/**
 * Resolves a workload. Names, workload files and traces are validated by their users. Throws
 * UsageError for an invalid YCSB file or model.
 *
 * @param overrides the user's properties, as `name=value`
 */
export function resolveWorkload(given: string, overrides: readonly string[] = []): WorkloadSource {
  const kind = findWorkloadKind(given);
  if (kind === "ycsb") return { given, kind, ...readYcsbFile(given, overrides) };
  const properties = Object.fromEntries(mergeProperties([], overrides));
  const source = { given, kind, name: given, properties, sizes: {}, warnings: [] };
  if (kind === "name" || kind === "code") return source;
  const size = readModelSize(given);
  const sizes = size && { records: String(size.records), operations: String(size.operations) };
  return { ...source, name: TRACE.name, trace: given, sizes: sizes ?? {} };
}

/** Like `resolveWorkload`, but also throws UsageError for an unknown name or a missing file. */
export function parseWorkloadFlag(given: string, overrides: readonly string[]): WorkloadSource {
  const source = resolveWorkload(given, overrides);
  if (given === TRACE.name) {
    throw new UsageError("--workload takes the trace itself, such as --workload monitor.log");
  }
  if (source.kind === "name" && !BUILT_IN_WORKLOADS.includes(given)) {
    const files = "the path of a YCSB file, workload file, trace or model is also accepted";
    throw new UsageError(
      `${describeUnknownName("workload", given, BUILT_IN_WORKLOADS)} (${files})`,
    );
  }
  if (source.kind === "name" || fs.existsSync(given)) return source;
  // A command copied from YCSB's documentation refers to a file in YCSB's own folder.
  const name = path.basename(given);
  const hint = BUILT_IN_WORKLOADS.includes(name)
    ? `; for the built-in workload, use --workload ${name}`
    : "";
  throw new UsageError(`--workload: cannot read ${given}: no such file${hint}`);
}

/**
 * Explains an argument that should be an experiment file but is a workload. Returns undefined for
 * anything that may be an experiment, whose YAML has no fixed extension either.
 */
export function explainWorkloadArgument(given: string, command: string): string | undefined {
  const kind = findWorkloadKind(given);
  const text = readSmallFile(given);
  const isWorkload = {
    name: BUILT_IN_WORKLOADS.includes(given) && given !== TRACE.name && text === "",
    code: /\bexports?\b/.test(text),
    ycsb: /^\s*(workload|recordcount|\w+proportion)\s*=/m.test(text),
    trace: /\.(csv|log)(\.\w+)?$/.test(given) && fs.existsSync(given),
    model: isModelFile(given, false),
  }[kind];
  const fix = `use \`ringbench ${command} --workload ${quoteShellArg(given)}\``;
  return isWorkload ? `${given} is a workload, not an experiment; ${fix}` : undefined;
}

/**
 * Returns the sizes that the files give and that `own` does not set. Throws UsageError if two files
 * disagree on one of them.
 *
 * @param own the user's settings, by the names of their flags
 */
export function mergeSizes(sources: readonly WorkloadSource[], own: object): Sizes {
  const isOwn = (name: string) => {
    const { older = [] } = COMMAND_SETTINGS.find(({ flag }) => flag?.startsWith(`--${name} `))!;
    return name in own || older.some((flag) => flag.slice(2) in own);
  };
  const entries = sources.flatMap(({ sizes }) => Object.entries(sizes));
  const merged = Object.fromEntries(entries.filter(([name]) => !isOwn(name)));
  // A file without a rate is unthrottled, and one without threads has a single one.
  const isMissing = (name: string) => {
    const files = sources.filter(({ kind }) => kind === "ycsb");
    return ["rate", "clients"].includes(name) && files.some(({ sizes }) => !(name in sizes));
  };
  const differs = ([name, text]: [string, string]) => merged[name] !== text || isMissing(name);
  const [name] = entries.find((entry) => entry[0] in merged && differs(entry)) ?? [];
  if (name === undefined) return merged;
  const values = sources.flatMap(({ given, kind, sizes }) => {
    return name in sizes || kind === "ycsb"
      ? `${given} has ${sizes[name as SizeName] ?? "none"}`
      : [];
  });
  throw new UsageError(
    `the workloads share the setting ${name}, but ${values.join(" and ")}; set ${name} yourself`,
  );
}

/** Returns the consistency levels that the files give. Throws UsageError if they disagree. */
export function mergeLevels(sources: readonly WorkloadSource[]): YcsbLevels {
  const merge = (side: keyof YcsbLevels) => {
    const [level, other] = new Set(sources.flatMap(({ levels }) => levels?.[side] ?? []));
    if (other === undefined) return level;
    const problem = `the workloads share the level of ${side}s, but have ${level} and ${other}`;
    throw new UsageError(`${problem}; run them separately`);
  };
  return { read: merge("read"), write: merge("write") };
}

/**
 * Returns the `derived` fields of a recorded spec that remove the command's defaults for the sizes
 * that files give. A rerun would otherwise let those defaults override the files.
 */
export function omitFileSizes(sources: readonly WorkloadSource[]): Record<string, undefined> {
  const names = sources.flatMap(({ sizes }) => Object.keys(sizes));
  return Object.fromEntries(names.map((name) => [name, undefined]));
}

/** The properties of YCSB that are settings here. `value` is the product of two properties. */
const SETTING_PROPERTIES =
  /^(recordcount|operationcount|fieldlength|threadcount|target|maxexec.*|.*consistencylevel)$/;
/** These properties have only one valid value here. */
const IMPLIED = ["workload", "insertcount"];
/** These properties control YCSB's client and its output, not the operations. */
const CLIENT_PROPERTIES = /^(export|status|label|measurement|hdrhistogram|spin\.|core_workload_)/;

/** Whether a YCSB property shapes the operations or records, and no setting stands for it. */
export function isWorkloadProperty(name: string): boolean {
  return !SETTING_PROPERTIES.test(name) && !CLIENT_PROPERTIES.test(name) && !IMPLIED.includes(name);
}

function readYcsbFile(file: string, overrides: readonly string[]) {
  // Java's property files use latin1, but some are saved as UTF-8.
  const text = readInput(file, { fatal: false });
  try {
    const all = mergeProperties([text], overrides);
    const { core, client, levels, warnings } = resolveProperties([text], overrides);
    const [unsupported] = [
      core.insertCount !== core.recordCount && "insertstart or insertcount",
      core.fieldLengthDistribution === "histogram" && "fieldlengthdistribution=histogram",
      all.has("ringbench.seed") && "ringbench.seed",
    ].filter(Boolean);
    if (unsupported) {
      const fix = `remove that, or use \`ringbench ycsb\` with -P ${file}`;
      throw new UsageError(`${file} sets ${unsupported}, which only ycsb supports; ${fix}`);
    }
    const sizes = Object.entries({
      records: Number(all.get("recordcount")) > 0 && core.recordCount,
      operations: core.operationCount,
      value: core.fieldCount * core.fieldLengthBytes,
      time: client.maxExecutionTimeSec > 0 && `${client.maxExecutionTimeSec}s`,
      clients: all.has("threadcount") && client.threadCount,
      rate: client.targetOpsPerSec,
    });
    const ignored = [...all.keys()].filter((name) => CLIENT_PROPERTIES.test(name));
    const kept = [...all].filter(([name]) => isWorkloadProperty(name));
    const notes = [
      ...warnings.filter((line) => !/^(recordcount|measurementtype)/.test(line)),
      ...(ignored.length === 0 ? [] : [`only \`ringbench ycsb\` uses ${ignored.join(", ")}`]),
    ];
    return {
      name: CORE_NAME_PREFIX + path.basename(file).replace(/\.properties$/, ""),
      properties: Object.fromEntries(kept),
      sizes: Object.fromEntries(sizes.flatMap(([name, size]) => (size ? [[name, `${size}`]] : []))),
      levels,
      warnings: notes.map((line) => `${file}: ${line}`),
    };
  } catch (error) {
    if (!(error instanceof WorkloadError)) throw error;
    throw new UsageError(`${file}, read as a YCSB properties file: ${error.message}`);
  }
}

/** Throws UsageError for two files that would be the same workload of a sequence. */
export function checkDistinctNames(sources: readonly WorkloadSource[]): void {
  for (const { given, name, trace } of sources) {
    const other = sources.find((each) => each.name === name && each.given !== given);
    if (other === undefined) continue;
    const files = `${given} and ${other.given}`;
    throw new UsageError(
      trace === undefined
        ? `${files} would have the same name in the result; rename one of them`
        : `only one trace can be replayed on a store; run ${files} separately`,
    );
  }
}
