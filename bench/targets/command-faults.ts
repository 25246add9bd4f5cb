// Faults that run user-supplied commands (faults/command.ts). They are meant for external stores
// and clusters, where only the operator knows how to inject a fault. They can be added to the
// faults of any real-time target.
//
// Invariants:
//  I1. A fault is undone however the run ends, except by kill -9. It is undone even if its command
//      failed, because the command may have had a partial effect.
//  I2. A fault is not undone before its command has exited.

import assert from "node:assert";
import { formatCommand } from "../../reports/text/format.ts";
import { RunningCommand, startAlone } from "../faults/command.ts";
import type { Timer } from "../measure/timer.ts";
import type { RunFault } from "../plan/planned-run.ts";
import { atExit } from "../system/at-exit.ts";
import { StoreError } from "../system/store-error.ts";
import { commandWithoutPasswords } from "../system/without-passwords.ts";
import type { JudgedStore, RunTarget } from "./run-target.ts";
import { ScheduledFaults } from "./scheduled-faults.ts";

const ANSWER_SECONDS = 60;
const ASK_EVERY_MS = 100;
/**
 * Number of keys read to check that the store has recovered. One is not enough, because keys may be
 * on different servers.
 */
const KEYS_ASKED = 32;

interface CommandParts {
  readonly timer: Timer;
  /** Aborted by Ctrl-C. */
  readonly signal: AbortSignal;
  /** A directory that exists for the duration of the run. */
  readonly dir: string;
  /**
   * Reports a fault that could not be undone, because an interrupted run has no row to record it.
   */
  readonly warn: (line: string) => void;
}

class CommandFaults extends ScheduledFaults {
  readonly #parts: CommandParts;
  /** Faults that have been injected and not yet undone. */
  readonly #hurting = new Set<RunFault>();
  /** The running fault commands. Unlike undo commands, they are killed when this process exits. */
  readonly #running = new Set<RunningCommand>();
  readonly #onAbort = () => {
    for (const command of this.#running) command.stop();
    void this.end();
  };
  #forget = () => {};
  #ended: Promise<void> | undefined;

  constructor(parts: CommandParts) {
    super(parts.timer);
    this.#parts = parts;
  }

  override begin(faults: readonly RunFault[]): void {
    const { signal } = this.#parts;
    if (signal.aborted) return;
    signal.addEventListener("abort", this.#onAbort);
    this.#forget = atExit(() => {
      for (const { undo } of this.#left()) startAlone(undo!);
    });
    super.begin(faults);
  }

  /** Stops injecting faults, and undoes all active faults. */
  override end(): Promise<void> {
    this.#ended ??= this.#end();
    return this.#ended;
  }

  protected async inject(fault: RunFault): Promise<void> {
    const { run, forMs } = fault;
    this.#hurting.add(fault);
    const command = new RunningCommand(run!, this.#parts);
    command.tieToProcess();
    this.#running.add(command);
    try {
      await command.ended;
    } catch (error) {
      // After an abort the failure is expected, because this process stopped the command.
      if (!this.#parts.signal.aborted) throw error;
    } finally {
      this.#running.delete(command);
    }
    if (forMs !== undefined) this.at(forMs, () => this.#undo(fault));
  }

  async #end(): Promise<void> {
    await super.end();
    for (const fault of this.#left()) {
      await this.#undo(fault).catch((error: Error) => void this.failures.push(error));
    }
    this.#forget();
    this.#parts.signal.removeEventListener("abort", this.#onAbort);
  }

  /** Returns the faults that must still be undone, most recent first. */
  #left(): RunFault[] {
    return [...this.#hurting].filter(({ undo }) => undo !== undefined).reverse();
  }

  async #undo(fault: RunFault): Promise<void> {
    // From here on the undo command runs independently, even if this process exits.
    this.#hurting.delete(fault);
    try {
      await new RunningCommand(fault.undo!, this.#parts).ended;
    } catch (error) {
      this.#parts.warn(`cannot undo a fault: ${(error as Error).message}; undo it manually`);
      throw error;
    }
  }
}

/** Wraps a target so that it also injects the run's command faults. */
export function withCommands(
  target: RunTarget,
  faults: readonly RunFault[],
  parts: CommandParts & { readonly mayRun: boolean },
): RunTarget {
  if (!faults.some(isCommand)) return target;
  assert(parts.mayRun, "command faults require --allow-commands");
  const commands = new CommandFaults(parts);
  return {
    ...target,
    injectFaults: (all) => {
      target.injectFaults(all.filter((each) => !isCommand(each)));
      commands.begin(all.filter(isCommand));
    },
    recovered: async () => {
      await commands.end();
      await target.recovered?.();
      const [first] = commands.failures;
      if (first !== undefined) throw first;
      if (target.judged !== undefined) await untilAnswers(target.judged, parts);
    },
    close: async () => {
      await commands.end().finally(() => target.close());
    },
  };
}

function isCommand({ kind }: RunFault): boolean {
  return kind === "command";
}

/**
 * Waits until the store serves reads again. Rejects with STORE_UNREACHABLE on a timeout, and
 * returns immediately after Ctrl-C.
 */
async function untilAnswers(
  { client, oracle }: JudgedStore,
  { timer, signal }: CommandParts,
): Promise<void> {
  const keys = [...oracle.written()].slice(0, KEYS_ASKED).map(({ key }) => key);
  let isLate = false;
  const cancel = timer.after(ANSWER_SECONDS * 1e9, () => {
    isLate = true;
  });
  try {
    while (!signal.aborted) {
      try {
        await Promise.all(keys.map((key) => client.get(key)));
        return;
      } catch (error) {
        if (client.codeOf(error) === undefined) throw error;
        if (isLate) throw silent(error as Error);
      }
      await new Promise<void>((resolve) => void timer.after(ASK_EVERY_MS * 1e6, resolve));
    }
  } finally {
    cancel();
  }
}

function silent({ message }: Error): StoreError {
  const cure = "add an `undo` command to the fault";
  const what = `the store is still not responding ${ANSWER_SECONDS} s after the last fault`;
  return new StoreError("STORE_UNREACHABLE", `${what} (${message}); ${cure}`);
}

/** Converts faults to the form stored in rows, where a command is one string without passwords. */
export function toldFaults(faults: readonly RunFault[]) {
  return faults.map(({ run, undo: _, ...fault }) => {
    const of = run === undefined ? [...fault.of] : [formatCommand(commandWithoutPasswords(run))];
    return { ...fault, of };
  });
}
