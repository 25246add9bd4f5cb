// Finds the Criterion targets of a Cargo package or workspace. The keys of a manifest are described
// in https://doc.rust-lang.org/cargo/reference/cargo-targets.html and workspaces.html.

import path from "node:path";
import { quoteShellArg } from "../../../../reports/format.ts";
import { GATE_DIR, type Repository } from "../../../cli/commands/new/repository.ts";
import type { FoundBenchmarks } from "./found.ts";

interface Target {
  readonly packageName: string;
  readonly name: string;
  readonly features: readonly string[];
}

export function findCriterionBenchmarks(repository: Repository): FoundBenchmarks | undefined {
  const [workspace] = findTables(repository.read("Cargo.toml"), "[workspace]");
  const folders = listPackageFolders(repository, workspace);
  const targets = folders.flatMap((folder) => listTargets(repository, folder));
  if (targets.length === 0) return undefined;
  // Each target is named, because all others run with libtest, which rejects Criterion's flags.
  const selection = targets.flatMap(({ packageName, name, features }) => [
    ...(workspace === undefined ? [] : [`-p ${quoteShellArg(packageName)}`]),
    ...features.map((feature) => {
      const isQualified = workspace === undefined || feature.includes("/");
      return `--features ${quoteShellArg(isQualified ? feature : `${packageName}/${feature}`)}`;
    }),
    `--bench ${quoteShellArg(name)}`,
  ]);
  const cargo = `cargo bench ${[...new Set(selection)].join(" ")}`;
  const notes = [];
  const isOld = usesWholeSeconds(repository, folders);
  if (isOld) {
    notes.push(
      "Criterion 0.3 accepts only whole seconds, so each benchmark takes 2 s per run. With a " +
        `later version, shorten the times in ${GATE_DIR}/gate.sh to 0.05 and 0.2.`,
    );
  }
  if (isMember(workspace ?? "", GATE_DIR)) {
    notes.push(
      `The members of the workspace match ${GATE_DIR}, so Cargo fails until you add that ` +
        "folder to `exclude` in the [workspace] table of Cargo.toml.",
    );
  }
  // The settings of a benchmark group in the user's code take precedence over these flags.
  const times = isOld ? "1 --measurement-time 1" : "0.05 --measurement-time 0.2";
  const names = [...new Set(targets.map(({ name }) => name))];
  return {
    description: `the Criterion target${names.length === 1 ? "" : "s"} ${names.join(", ")}`,
    toolchain: "rust",
    build: `${cargo} --no-run`,
    // The gate uses only the estimate of a process, so its confidence interval may be rough.
    command: `${cargo} -- --warm-up-time ${times} --sample-size 10 --nresamples 2000 --noplot`,
    format: "criterion",
    notes,
  };
}

/** Criterion parses its times as u64 in 0.3.6 and as f64 from 0.4.0 on (its src/lib.rs). */
function usesWholeSeconds({ read }: Repository, folders: readonly string[]): boolean {
  const declared = /^criterion *= *(?:\{[^}\n]{0,200}version *= *)?"[=^~]?0\.3[."]/m;
  return (
    /^name = "criterion"\r?\nversion = "0\.3\./m.test(read("Cargo.lock")) ||
    folders.some((folder) => declared.test(read(`${folder}/Cargo.toml`)))
  );
}

function listPackageFolders({ files, read }: Repository, workspace: string | undefined): string[] {
  if (workspace === undefined) return ["."];
  // A path dependency inside the workspace is a member without being listed.
  const dependencies = [...read("Cargo.toml").matchAll(/\bpath *= *"([^"\n]*)"/g)].map(([, dir]) =>
    normalizeFolder(dir!),
  );
  const nested = files.filter((file) => file.endsWith("/Cargo.toml")).map(path.posix.dirname);
  return [".", ...nested.filter((folder) => isMember(workspace, folder, dependencies))];
}

function isMember(workspace: string, folder: string, implicit: readonly string[] = []): boolean {
  const members = readStrings(workspace, "members").map(normalizeFolder);
  if (members.includes(folder)) return true;
  const excluded = readStrings(workspace, "exclude").map(normalizeFolder);
  if (excluded.some((parent) => `${folder}/`.startsWith(`${parent}/`))) return false;
  return [...members, ...implicit].some((pattern) => path.posix.matchesGlob(folder, pattern));
}

function normalizeFolder(folder: string): string {
  return path.posix.join(folder, ".").replace(/\/$/, "");
}

function listTargets({ read }: Repository, folder: string): Target[] {
  const manifest = read(`${folder}/Cargo.toml`);
  const [packageName] = readStrings(findTables(manifest, "[package]")[0] ?? "", "name");
  if (packageName === undefined) return [];
  return findTables(manifest, "[[bench]]").flatMap((table) => {
    const [name] = readStrings(table, "name");
    if (name === undefined || !/^harness *= *false/m.test(table)) return [];
    const [given] = readStrings(table, "path");
    const sources = given ? [given] : [`benches/${name}.rs`, `benches/${name}/main.rs`];
    // Other harnesses, such as Divan, have `harness = false` too.
    const usesCriterion = sources.some((source) => {
      return /\bcriterion(?:::|_main!)/.test(read(`${folder}/${source}`));
    });
    if (!usesCriterion) return [];
    return { packageName, name, features: readStrings(table, "required-features") };
  });
}

/**
 * Returns the text of each TOML table with this header, without comments and indentation. Manifests
 * rarely use the other notations of TOML for these tables; `--command` covers those that do.
 */
function findTables(toml: string, header: string): string[] {
  const lines = toml.split("\n").map((line) => line.split("#", 1)[0]!.trim());
  const tables = lines.join("\n").split(/^(?=\[)/m);
  return tables.filter((table) => table.split("\n", 1)[0]!.replaceAll(" ", "") === header);
}

/** Returns the value of a key that holds a string or an array of strings. */
function readStrings(table: string, key: string): string[] {
  const [, value = ""] = new RegExp(`^${key} *= *(\\[[^\\]]*|.*)`, "m").exec(table) ?? [];
  return [...value.matchAll(/"([^"]*)"|'([^']*)'/g)].map(([, basic, literal]) => basic ?? literal!);
}
