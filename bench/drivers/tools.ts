// The programs that build drivers.

import fs from "node:fs";
import path from "node:path";

/** Distributions often have a Go or a Rust that is too old for the engines. */
const FIXES = {
  cc: "install a C compiler (Debian: gcc; macOS: xcode-select --install)",
  "c++": "install a C++ compiler (Debian: g++; macOS: xcode-select --install)",
  cargo: "install Rust with rustup",
  go: "install a current release of Go",
  mvn: "install Maven (Debian: maven)",
};

export type Tool = keyof typeof FIXES;

/** Returns the program and its first arguments. CC and CXX select the compilers, as in make. */
export function getToolCommand(tool: Tool): string[] {
  const chosen = { cc: process.env.CC, "c++": process.env.CXX }[tool as string];
  return (chosen?.trim() || tool).split(/\s+/);
}

/** Returns what is missing and its fix, or undefined if all tools are installed. */
export function describeMissingTools(tools: readonly Tool[]): string | undefined {
  const dirs = (process.env.PATH ?? "").split(path.delimiter);
  const problems = tools.flatMap((tool) => {
    const [program = ""] = getToolCommand(tool);
    const isInstalled = dirs.some((dir) => fs.existsSync(path.resolve(dir, program)));
    return isInstalled ? [] : `${program} is not on the PATH; ${FIXES[tool]}`;
  });
  return problems.length === 0 ? undefined : problems.join("; ");
}

/** Keeps the fix for a missing tool only where the messages first give it. */
export function omitRepeatedFixes(messages: readonly string[]): string[] {
  const given = new Set<string>();
  const keepFirst = (fix: string) => (given.has(fix) ? "" : given.add(fix) && fix);
  return messages.map((message) => {
    return Object.values(FIXES).reduce(
      (text, fix) => text.replaceAll(`; ${fix}`, keepFirst),
      message,
    );
  });
}
