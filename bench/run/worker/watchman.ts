// Ends stopped engines when the runner is gone: a process that was stopped by SIGSTOP would stay
// for ever, with its memory and its lock.
//
// A small shell reads the ids of the processes from a pipe. The pipe ends with the runner, however
// that ends, by `kill -9` too. Then the shell lets the processes go on, which makes them see that
// the runner is gone and end by themselves, and ends those that did not.

import { type ChildProcess, spawn } from "node:child_process";

const GRACE_SECONDS = 2;

const SCRIPT = `
while read -r line; do ids=$line; done
[ -z "$ids" ] && exit
kill -CONT $ids 2>/dev/null
sleep ${GRACE_SECONDS}
kill -KILL $ids 2>/dev/null
`;

export class Watchman {
  /** Started with the first process, since many measurements need none. */
  #shell: ChildProcess | undefined;
  readonly #ids = new Set<number>();

  watch(id: number): void {
    this.#shell ??= startShell();
    this.#ids.add(id);
    this.#tell();
  }

  forget(id: number): void {
    this.#ids.delete(id);
    this.#tell();
  }

  close(): void {
    this.#shell?.stdin?.end();
  }

  #tell(): void {
    this.#shell?.stdin?.write(`${[...this.#ids].join(" ")}\n`);
  }
}

function startShell(): ChildProcess {
  // A session of its own, so that what ends the runner's group spares the shell.
  const stdio = ["pipe", "ignore", "ignore"] as const;
  const shell = spawn("/bin/sh", ["-c", SCRIPT], { stdio: [...stdio], detached: true });
  shell.stdin!.on("error", () => {});
  shell.unref();
  (shell.stdin as unknown as { unref(): void }).unref();
  return shell;
}
