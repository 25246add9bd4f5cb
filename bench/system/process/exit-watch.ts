// Detects that a node or a database server has exited although nobody stopped it. The remaining
// processes often keep serving, so a run would otherwise measure a smaller store than it reports.

import type { ChildProcess } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { StoreError } from "../store-error.ts";
import type { MemoryGroups } from "./memory-group.ts";

const LOG_TAIL_LINES = 5;

export class ExitWatch {
  readonly #controller = new AbortController();
  /** The processes that are meant to be running, by name. */
  readonly #children = new Map<string, ChildProcess>();
  readonly #noun: string;
  readonly #dir: string;
  readonly #groups: MemoryGroups;

  /** @param dir has a folder for each process, with the process's output in the file `log` */
  constructor(noun: "node" | "server", dir: string, groups: MemoryGroups) {
    this.#noun = noun;
    this.#dir = dir;
    this.#groups = groups;
  }

  /** Aborts at the first unplanned exit. Its reason is the error to report. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  add(name: string, child: ChildProcess): void {
    this.#children.set(name, child);
    const onExit = () => {
      if (this.#children.get(name) !== child) return;
      this.fail(new StoreError("STORE_EXITED", this.#describeExit(name, child)));
    };
    if (child.exitCode === null && child.signalCode === null) child.once("exit", onExit);
    else onExit();
  }

  /** Call before stopping a process on purpose. */
  expectExit(name: string): void {
    this.#children.delete(name);
  }

  expectAllExits(): void {
    this.#children.clear();
  }

  /** Reports an exit that the caller has detected, such as one during a restart. */
  fail(error: unknown): void {
    this.#controller.abort(error);
  }

  #describeExit(name: string, { exitCode, signalCode }: ChildProcess): string {
    const ending =
      signalCode === null ? `exited with code ${exitCode}` : `was killed by ${signalCode}`;
    const problem = `${this.#noun} ${name} ${ending}, which was not a planned fault`;
    if (signalCode !== "SIGKILL") return `${problem}; ${this.#describeLog(name)}`;
    // A killed process cannot log the cause.
    const advice = "check whether the machine ran out of memory, or another program killed it";
    return `${problem}; ${this.#groups.describeOomKill() ?? advice}`;
  }

  /** The log is quoted, because it is removed together with the data. */
  #describeLog(name: string): string {
    const file = path.join(this.#dir, name, "log");
    const log = fs.existsSync(file) ? fs.readFileSync(file, "utf8").trim() : "";
    if (log === "") return "it logged nothing";
    return `its log ends with: ${log.split("\n").slice(-LOG_TAIL_LINES).join("; ")}`;
  }
}
