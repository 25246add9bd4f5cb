// The releases that must stay compatible: one for each commit that record.ts has recorded.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import type { Exports } from "./exports.ts";

const HOME = path.join(import.meta.dirname, "releases");

export interface Release {
  readonly commit: string;
  readonly commands: Readonly<Record<string, readonly string[]>>;
  readonly exports: Readonly<Record<string, Exports>>;
  readonly documents: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>>;
}

export const RELEASES: readonly Release[] = fs
  .readdirSync(HOME)
  .filter((name) => name.endsWith(".json"))
  .map((name) => ({
    commit: path.parse(name).name,
    ...JSON.parse(fs.readFileSync(path.join(HOME, name), "utf8")),
  }));

const archiveOf = ({ commit }: Release): string => path.join(HOME, `${commit}.tar.gz`);

/** Lists the paths in a release's archive, such as `results/first`. */
export function writtenBy(release: Release): string[] {
  const names = execFileSync("tar", ["-tzf", archiveOf(release)], { encoding: "utf8" });
  return names.split("\n").map((name) => name.replace(/\/$/, ""));
}

export function unpack(release: Release, dir: string): void {
  execFileSync("tar", ["-xzf", archiveOf(release), "-C", dir]);
}
