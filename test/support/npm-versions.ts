// The major versions of npm that the documented commands work with. Version 12 refuses git
// addresses and install scripts unless a project allows them (`npm help config`: allow-git and
// allow-scripts).

import { execFile } from "node:child_process";
import path from "node:path";
import { promisify } from "node:util";

export const NPM_VERSIONS = [10, 11, 12] as const;
export type NpmVersion = (typeof NPM_VERSIONS)[number];

/** Installs the given npm version into `dir`, and returns `env` with it first on the PATH. */
export async function installNpm(
  version: NpmVersion,
  dir: string,
  env: NodeJS.ProcessEnv,
): Promise<NodeJS.ProcessEnv> {
  const quick = { npm_config_prefer_offline: "true", npm_config_audit: "false" };
  const options = { env: { ...env, ...quick } };
  await promisify(execFile)("npm", ["install", "--prefix", dir, `npm@${version}`], options);
  const folders = [path.join(dir, "node_modules", ".bin"), env.PATH];
  return { ...options.env, PATH: folders.join(path.delimiter) };
}

/** Returns the lines of the first indented block of commands after `heading`. */
export function readCommands(page: string, heading: string): string[] {
  const [, section = ""] = page.split(`${heading}\n`);
  const [block] = /^(?: {4}\S.*\n)+/m.exec(section) ?? [];
  if (block === undefined) throw new Error(`there are no commands after "${heading}"`);
  const lines = block.trim().split("\n");
  return lines.map((line) => line.replace(/ +# .*/, "").trim());
}
