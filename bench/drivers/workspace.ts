// The folder in which one driver is built, and the tools that run in it.

import fs from "node:fs";
import path from "node:path";
import { stripVTControlCharacters } from "node:util";
import { listProcessorFeatures } from "../../engines/drivers/build-record.ts";
import {
  DRIVER_SOURCES_DIR,
  type DriverName,
  getDriverCacheDir,
  listDriverSources,
} from "../../engines/drivers/catalog.ts";
import { saveDerivedFile } from "../../engines/storage/save-file.ts";
import { toShortLine } from "../../reports/model/document.ts";
import type { Timer } from "../measure/time/timer.ts";
import { computeSha256 } from "../system/package-info.ts";
import { runProcess } from "../system/process/run-process.ts";

const PROGRESS_PERIOD_SECONDS = 15;

export interface BuildOptions {
  /** Stops the running tool when aborted. */
  readonly signal: AbortSignal;
  readonly timer: Timer;
  /** Receives one line of progress. */
  readonly report: (line: string) => void;
}

export class Workspace {
  /** Has a copy of `DRIVER_SOURCES_DIR` with the driver's files only. */
  readonly dir: string;
  /** Every file that a recipe leaves here is installed. */
  readonly outDir: string;
  /** The driver's file in `outDir`. */
  readonly output: string;
  /**
   * Cargo's target folder, which outlasts the build. Each kind of processor has its own, because
   * Cargo would reuse what `target-cpu=native` gave on another one.
   */
  readonly cargoDir = path.resolve(
    process.env.CARGO_TARGET_DIR || path.join(getDriverCacheDir(), "cargo"),
    `processor-${computeSha256(listProcessorFeatures().join()).slice(0, 8)}`,
  );
  readonly #logFile: string;
  readonly #options: BuildOptions;

  /**
   * Copies the sources, because an installed package may be read-only, and npm gives all its files
   * one fixed time, by which Cargo would take those of a new release for unchanged.
   */
  constructor(name: DriverName, dir: string, logFile: string, options: BuildOptions) {
    this.dir = dir;
    this.outDir = path.join(dir, "out");
    this.output = path.join(this.outDir, `${name}.so`);
    this.#logFile = logFile;
    this.#options = options;
    fs.rmSync(dir, { recursive: true, force: true });
    fs.mkdirSync(this.outDir, { recursive: true });
    for (const file of listDriverSources(name)) {
      this.write(file, fs.readFileSync(path.join(DRIVER_SOURCES_DIR, file)));
    }
  }

  /** Reports the progress of a recipe that runs its tools with `isQuiet`. */
  report(line: string): void {
    this.#options.report(line);
  }

  /** Writes a file; a relative path is within the workspace. */
  write(name: string, content: string | Buffer): void {
    const file = path.resolve(this.dir, name);
    fs.mkdirSync(path.dirname(file), { recursive: true });
    saveDerivedFile(file, content);
  }

  /** Replaces the first match in a file of the workspace, literally. */
  edit(name: string, pattern: RegExp, replacement: string): void {
    const text = fs.readFileSync(path.join(this.dir, name), "utf8");
    if (!pattern.test(text)) throw new Error(`${name} of the driver lacks ${pattern}`);
    this.write(
      name,
      text.replace(pattern, () => replacement),
    );
  }

  /**
   * Runs a tool in the workspace, and resolves to its standard output. If it fails, rejects with
   * an error that has all output as `details`.
   *
   * @param more variables in addition to those of this process
   */
  async run(command: readonly string[], more: NodeJS.ProcessEnv = {}, isQuiet = false) {
    const { signal, timer } = this.#options;
    const report = isQuiet ? () => {} : this.#options.report;
    signal.throwIfAborted();
    const [program] = command;
    fs.appendFileSync(this.#logFile, `$ ${command.join(" ")}\n`);
    // In a process group, the compilers that the tool has started can be stopped with it.
    const options = { cwd: this.dir, env: { ...process.env, ...more }, detached: true, signal };
    let out = "";
    let all = "";
    const ended = runProcess(command, options, ({ stdout, stderr }) => {
      stdout?.on("data", (text) => (out += text));
      for (const stream of [stdout, stderr]) stream?.on("data", (text) => (all += text));
    });
    const reportLater = (seconds: number): (() => void) =>
      timer.after(PROGRESS_PERIOD_SECONDS * 1e9, () => {
        const last = listLines(all).at(-1);
        report(`${program} has run for ${seconds} s${last === undefined ? "" : `: ${last}`}`);
        cancelReport = reportLater(seconds + PROGRESS_PERIOD_SECONDS);
      });
    let cancelReport = reportLater(PROGRESS_PERIOD_SECONDS);
    const { code, exitSignal, startError } = await ended;
    cancelReport();
    fs.appendFileSync(this.#logFile, all);
    if (code === 0) return out;
    const failure = startError?.message ?? exitSignal ?? `exit ${code}`;
    const lines = listLines(all);
    const cause =
      lines.find((line) => /\berror(?:\[\w+\])?[:\]]|\.go:\d+:\d+: /i.test(line)) ?? lines.at(-1);
    const message = `${program} failed (${cause ?? failure}); its output is in ${this.#logFile}`;
    throw Object.assign(new Error(message), { details: all });
  }
}

function listLines(text: string): string[] {
  const lines = stripVTControlCharacters(text).split(/[\r\n]+/);
  return lines.map((line) => toShortLine(line.trim())).filter((line) => line !== "");
}
