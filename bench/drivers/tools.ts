// The programs that build drivers.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { DRIVER_SOURCES_DIR } from "../../engines/drivers/catalog.ts";
import { getToolCommand } from "../system/process/tool-command.ts";

/** Distributions often have a Go or a Rust that is too old for the engines. */
const FIXES = {
  cc: "install a C compiler (Debian: gcc; macOS: xcode-select --install)",
  "c++": "install a C++ compiler (Debian: g++; macOS: xcode-select --install)",
  cargo: "install Rust with rustup",
  go: "install a current release of Go",
  mvn: "install Maven (Debian: maven)",
};

export type Tool = keyof typeof FIXES;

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

/** The compilers whose version the sources prescribe, and where they do. */
const REQUIREMENTS = {
  cargo: { files: "*/Cargo.toml", pattern: /^rust-version = "([\d.]+)"/m },
  go: { files: "go.mod", pattern: /^go ([\d.]+)/m },
};

export interface Toolchain {
  readonly tool: keyof typeof REQUIREMENTS;
  /** The folder of the sources that prescribe its version. */
  readonly folder: string;
}

export const RUST_TOOLCHAIN: Toolchain = { tool: "cargo", folder: "rust" };

/** From this version on, Go can download the one that go.mod names (go.dev/doc/toolchain). */
const GO_SWITCHING_MIN = "1.21";
const VERSION_TIMEOUT_MS = 30_000;

/**
 * Returns why an installed toolchain is too old, and its fix. A version that cannot be read is left
 * to the build.
 */
export function describeOldToolchain(toolchain: Toolchain): string | undefined {
  const { tool } = toolchain;
  const printed = readOutput(tool, tool === "go" ? "version" : "--version");
  const found = /^(?:cargo |go version go)(\d+(?:\.\d+)+)/.exec(printed)?.[1];
  const needed = readNeededVersion(toolchain);
  if (found === undefined || compareVersions(found, needed) >= 0) return undefined;
  const problem = `${tool} ${found} is too old: the drivers need ${needed}`;
  if (tool === "cargo") {
    return `${problem}; run \`rustup update\`, or install Rust from https://rustup.rs`;
  }
  const fix = "install a current release from https://go.dev/dl";
  if (compareVersions(found, GO_SWITCHING_MIN) < 0) return `${problem}; ${fix}`;
  if (/auto|path/.test(readOutput("go", "env", "GOTOOLCHAIN"))) return undefined;
  return `${problem}; set GOTOOLCHAIN=auto to let Go download it, or ${fix}`;
}

/** The variables with which a user changes the code that a compiler generates. */
const FLAG_VARIABLES = {
  cc: /^CFLAGS$/,
  cargo: /^(?:CARGO_(?:ENCODED_|BUILD_)?RUSTFLAGS|RUSTFLAGS|CARGO_PROFILE_RELEASE_\w+)$/,
  go: /^(?:CGO_CFLAGS|GOFLAGS|GOAMD64|GOARM64|GOEXPERIMENT)$/,
};

/** Returns the version and the flags of the compiler that has just built a library. */
export function describeCompiler(toolchain: Toolchain | undefined, library: string): string {
  const tool = toolchain?.tool ?? "cc";
  const [program = "", ...args] = getToolCommand(tool);
  // Go may have switched to the newer toolchain that an engine requires.
  const printed =
    tool === "go"
      ? readOutput(program, "version", library).replace(`${library}: `, "")
      : readOutput(program, ...args, "--version");
  const flags = Object.entries(process.env).flatMap(([name, value]) => {
    return FLAG_VARIABLES[tool].test(name) ? `${name}=${value}` : [];
  });
  return [printed.split("\n")[0], ...flags.sort()].join(" ");
}

function readOutput(program: string, ...args: string[]): string {
  // The user's project may select another toolchain, which the build would not use.
  const options = { cwd: "/", encoding: "utf8", timeout: VERSION_TIMEOUT_MS } as const;
  return spawnSync(program, args, options).stdout ?? "";
}

function readNeededVersion({ tool, folder }: Toolchain): string {
  const { files, pattern } = REQUIREMENTS[tool];
  const cwd = path.join(DRIVER_SOURCES_DIR, folder);
  const versions = fs.globSync(files, { cwd }).flatMap((file) => {
    return pattern.exec(fs.readFileSync(path.join(cwd, file), "utf8"))?.[1] ?? [];
  });
  return versions.sort(compareVersions).at(-1)!;
}

export function compareVersions(a: string, b: string): number {
  return a.localeCompare(b, "en", { numeric: true });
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
