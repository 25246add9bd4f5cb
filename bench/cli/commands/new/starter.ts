// Code shared by the starter projects: types, templates, and pinned packages.

import fs from "node:fs";
import path from "node:path";
import { getPackageDir } from "../../../system/package-info.ts";
import type { Tarball } from "./tarball.ts";

/** The values of `type` in a package.json. */
export const MODULE_TYPES = ["module", "commonjs"] as const;
export type ModuleType = (typeof MODULE_TYPES)[number];

export interface StarterFile {
  /** Relative to the folder given on the command line. */
  readonly path: string;
  /** One-line description, which is printed and listed in the README. */
  readonly about: string;
  readonly content: string | Buffer;
}

export interface Starter {
  /** Folder of the project's package.json, relative to the folder given on the command line. */
  readonly home: string;
  readonly files: readonly StarterFile[];
  /** Commands that the user should run next, in `home`. */
  readonly steps: readonly string[];
  readonly notes: readonly string[];
}

/** Reads a template, relative to `starters`, and replaces each `{{name}}` with its value. */
export function renderStarterTemplate(
  name: string,
  values: Readonly<Record<string, string>> = {},
): string {
  const text = fs.readFileSync(path.resolve(import.meta.dirname, "starters", name), "utf8");
  return text.replaceAll(/\{\{(\w+)\}\}/g, (_, key: string) => values[key]!);
}

export function formatFileList(
  files: readonly Omit<StarterFile, "content">[],
  indent: string,
): string {
  const width = Math.max(...files.map((file) => file.path.length));
  return files.map((file) => `${indent}${file.path.padEnd(width)}  ${file.about}`).join("\n");
}

/** Adds a README that lists all files at `{{files}}`. */
export function withReadme(
  files: readonly StarterFile[],
  home: string,
  text: (list: string) => string,
): StarterFile[] {
  const readme = {
    path: path.join(home, "README.md"),
    about: "the commands to run, and this file list",
  };
  return [...files, { ...readme, content: text(formatFileList([...files, readme], "    ")) }];
}

interface PackageOptions {
  readonly home: string;
  readonly name: string;
  readonly type: ModuleType;
  readonly scripts: Readonly<Record<string, string>>;
  /** Names of ringbench's devDependencies that the project needs. */
  readonly tools: readonly string[];
  /** Folders that git ignores besides node_modules. */
  readonly ignored: readonly string[];
}

interface RingbenchManifest {
  readonly devDependencies: Readonly<Record<string, string>>;
  readonly allowScripts: Readonly<Record<string, boolean>>;
}

/** Creates the files with which `npm install` installs the pinned ringbench. */
export function createPackageFiles(options: PackageOptions, tarball: Tarball): StarterFile[] {
  const { home, name, type, scripts, tools, ignored } = options;
  const ringbenchManifest: RingbenchManifest = JSON.parse(
    fs.readFileSync(path.join(getPackageDir(), "package.json"), "utf8"),
  );
  const vendored = `vendor/ringbench-${tarball.version}.tgz`;
  const pinned = tools.map((tool) => {
    return [tool, ringbenchManifest.devDependencies[tool]!.replace("^", "")] as const;
  });
  // Sorted, because npm writes them in that order.
  const packages = [...pinned, ["ringbench", `file:${vendored}`] as const].sort();
  const manifest = {
    name,
    private: true,
    type,
    scripts,
    devDependencies: Object.fromEntries(packages),
    // Since version 12, npm runs only the install scripts listed here.
    allowScripts: ringbenchManifest.allowScripts,
  };
  const rules = [
    ...["node_modules", ...ignored].map((folder) => `${folder}/`),
    "# CI needs these files, even if other rules would ignore them.",
    ...["!vendor/", "!vendor/*.tgz", "!package-lock.json", "!.npmrc"],
  ];
  return [
    {
      path: path.join(home, "package.json"),
      about: "the scripts, and the pinned version of ringbench",
      content: `${JSON.stringify(manifest, null, 2)}\n`,
    },
    {
      path: path.join(home, vendored),
      about: "ringbench itself; commit it, since CI installs it from here",
      content: tarball.bytes,
    },
    {
      path: path.join(home, ".gitignore"),
      about: "ignores generated files, but keeps the tarball tracked",
      content: `${rules.join("\n")}\n`,
    },
  ];
}
