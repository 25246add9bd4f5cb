// What the starter projects have in common: their shape, templates, and pinned packages.

import fs from "node:fs";
import path from "node:path";
import { packageDir } from "../../../system/package-info.ts";
import type { Tarball } from "./tarball.ts";

/** The values of `type` in a package.json. */
export const MODULE_TYPES = ["module", "commonjs"] as const;
export type ModuleType = (typeof MODULE_TYPES)[number];

export interface StarterFile {
  /** From the folder that the user names. */
  readonly path: string;
  /** One line, which is printed and stands in the README. */
  readonly about: string;
  readonly content: string | Buffer;
}

export interface Starter {
  /** Folder of its package.json, from the folder that the user names. */
  readonly home: string;
  readonly files: readonly StarterFile[];
  /** Commands to type in `home`. */
  readonly steps: readonly string[];
  readonly notes: readonly string[];
}

/** A file of the folder `starters`, with each `{{name}}` replaced. */
export function starterText(name: string, values: Readonly<Record<string, string>> = {}): string {
  const text = fs.readFileSync(path.join(import.meta.dirname, "starters", name), "utf8");
  return text.replaceAll(/\{\{(\w+)\}\}/g, (_, key: string) => values[key]!);
}

export function fileList(files: readonly Omit<StarterFile, "content">[], indent: string): string {
  const width = Math.max(...files.map((file) => file.path.length));
  return files.map((file) => `${indent}${file.path.padEnd(width)}  ${file.about}`).join("\n");
}

/** Adds a README that lists all files at `{{files}}`. */
export function withReadme(
  files: readonly StarterFile[],
  home: string,
  text: (list: string) => string,
): StarterFile[] {
  const readme = { path: path.join(home, "README.md"), about: "the commands, and this list" };
  return [...files, { ...readme, content: text(fileList([...files, readme], "    ")) }];
}

interface PackageOptions {
  readonly home: string;
  readonly name: string;
  readonly type: ModuleType;
  readonly scripts: Readonly<Record<string, string>>;
  /** Development packages of ringbench that the project needs besides Node. */
  readonly tools: readonly string[];
  /** Folders that git ignores besides node_modules. */
  readonly ignored: readonly string[];
}

interface OwnManifest {
  readonly devDependencies: Readonly<Record<string, string>>;
  readonly allowScripts: Readonly<Record<string, boolean>>;
}

/** The files that let `npm install` bring the pinned ringbench, and a Node that can run it. */
export function packageFiles(options: PackageOptions, tarball: Tarball): StarterFile[] {
  const { home, name, type, scripts, tools, ignored } = options;
  const own: OwnManifest = JSON.parse(
    fs.readFileSync(path.join(packageDir(), "package.json"), "utf8"),
  );
  const vendored = `vendor/ringbench-${tarball.version}.tgz`;
  const pinned = ["node", ...tools].map((tool) => {
    return [tool, own.devDependencies[tool]!.replace("^", "")] as const;
  });
  // In the order in which npm writes them.
  const packages = [...pinned, ["ringbench", `file:${vendored}`] as const].sort();
  const manifest = {
    name,
    private: true,
    type,
    scripts,
    devDependencies: Object.fromEntries(packages),
    // From version 12 on, npm runs no other install scripts; that of `node` fetches the program.
    allowScripts: own.allowScripts,
  };
  const rules = [
    ...["node_modules", ...ignored].map((folder) => `${folder}/`),
    "# CI needs these, whatever other rules ignore.",
    ...["!vendor/", "!vendor/*.tgz", "!package-lock.json"],
  ];
  return [
    {
      path: path.join(home, "package.json"),
      about: "the scripts, and pinned versions of ringbench and Node",
      content: `${JSON.stringify(manifest, null, 2)}\n`,
    },
    {
      path: path.join(home, vendored),
      about: "ringbench itself; commit it, since CI installs it from here",
      content: tarball.bytes,
    },
    {
      path: path.join(home, ".gitignore"),
      about: "keeps generated files out of git, and the tarball in it",
      content: `${rules.join("\n")}\n`,
    },
  ];
}
