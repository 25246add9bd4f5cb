// What record.ts has recorded: the data of each release, and the interface of the newest one.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import type { Exports } from "./exports.ts";

const RELEASES_DIR = path.join(import.meta.dirname, "releases");

interface Release {
  readonly commit: string;
}

interface Surface {
  /** The arguments and flags of each command. */
  readonly commands: Readonly<Record<string, readonly string[]>>;
  /** The exported names of each entry point of the package. */
  readonly exports: Readonly<Record<string, Exports>>;
  /** For each JSON document that a command prints: the types of each field. */
  readonly documents: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>>;
}

export const SURFACE: Surface = JSON.parse(
  fs.readFileSync(path.join(import.meta.dirname, "surface.json"), "utf8"),
);

export const RELEASES: readonly Release[] = fs
  .readdirSync(RELEASES_DIR)
  .map((name) => ({ commit: path.basename(name, ".tar.gz") }));

const getArchivePath = ({ commit }: Release): string => path.join(RELEASES_DIR, `${commit}.tar.gz`);

/** Lists the paths in a release's archive, such as `results/first`. */
export function listArchiveEntries(release: Release): string[] {
  const names = execFileSync("tar", ["-tzf", getArchivePath(release)], { encoding: "utf8" });
  return names.split("\n").map((name) => name.replace(/\/$/, ""));
}

export function unpackRelease(release: Release, dir: string): void {
  execFileSync("tar", ["-xzf", getArchivePath(release), "-C", dir]);
}
