// A temporary git repository as the working directory of each test, for `gate ab --command`.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { onTestFinished, vi } from "vitest";
import { cliInChild } from "./cli-process.ts";

/** The output of a benchmark that takes this long. */
export const formatTime = (timeNs: number) => `{"get":{"latency":{"value":${timeNs}}}}\n`;

/** Runs a script in the working directory, and returns its output. */
export function runShell(script: string): string {
  return execFileSync("sh", ["-ec", script], { encoding: "utf8", stdio: "pipe" }).trim();
}

export function writeFiles(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(name), { recursive: true });
    fs.writeFileSync(name, text, { mode: 0o755 });
  }
}

/** Commits the files to `main` in `top/my repo`, and returns `top`. */
export function enterRepository(files: Readonly<Record<string, string>>): string {
  const cwd = process.cwd();
  const top = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-repository-")));
  onTestFinished(() => {
    process.chdir(cwd);
    vi.unstubAllEnvs();
    fs.rmSync(top, { recursive: true, force: true });
  });
  for (const role of ["AUTHOR", "COMMITTER"]) {
    vi.stubEnv(`GIT_${role}_NAME`, "a");
    vi.stubEnv(`GIT_${role}_EMAIL`, "a@localhost");
  }
  // Git then copies no sample hooks, and starts no maintenance after each commit.
  vi.stubEnv("GIT_TEMPLATE_DIR", "");
  vi.stubEnv("GIT_CONFIG_COUNT", "1");
  vi.stubEnv("GIT_CONFIG_KEY_0", "maintenance.auto");
  vi.stubEnv("GIT_CONFIG_VALUE_0", "false");
  fs.mkdirSync(path.join(top, "my repo"));
  process.chdir(path.join(top, "my repo"));
  writeFiles(files);
  runShell("git init -q -b main; git add .; git commit -qm base");
  return top;
}

/** The first analysis then has five pairs, the fewest that can show a change. */
const RUNS = ["--runs", "12"];

/** Compares with `main`, unless the flags name another base. Needs `useCliProcess`. */
export function runGate(command: string, ...flags: string[]) {
  const base = flags.includes("--base") ? [] : ["--base", "main"];
  return cliInChild("gate", "ab", ...base, ...RUNS, "--command", command, ...flags);
}
