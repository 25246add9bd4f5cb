// Faults that are commands of the user (faults/command.ts), for stores and clusters that run
// elsewhere: only their owner knows how to hurt them. They are added to the faults of any target in
// real time.
//
// Invariants:
//  I1. What a fault did is undone however the run ends, except by kill -9, and even if the command
//  of the fault failed, since it may have done a part of its work.
//  I2. Nothing is undone before the command of the fault has ended.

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
/** Keys that must be read again; more than one, since they may be on different servers. */
const KEYS_ASKED = 32;

interface CommandParts {
  readonly timer: Timer;
  /** Aborted by Ctrl-C. */
  readonly signal: AbortSignal;
  /** An existing folder for the time of the run. */
  readonly dir: string;
  /** Gets what could not be undone, since an interrupted run has no row that says it. */
  readonly warn: (line: string) => void;
}

class CommandFaults extends ScheduledFaults {
  readonly #parts: CommandParts;
  /** Faults that have begun, and are not undone. */
  readonly #hurting = new Set<RunFault>();
  /** Commands that end with this process, unlike those that undo. */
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

  /** Undoes all faults too. */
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
      // Then it was this process that ended it.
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

  /** Faults that must be undone, the latest first. */
  #left(): RunFault[] {
    return [...this.#hurting].filter(({ undo }) => undo !== undefined).reverse();
  }

  async #undo(fault: RunFault): Promise<void> {
    // From here on the command goes on by itself, even if this process ends.
    this.#hurting.delete(fault);
    try {
      await new RunningCommand(fault.undo!, this.#parts).ended;
    } catch (error) {
      this.#parts.warn(`a fault is not undone, see to it: ${(error as Error).message}`);
      throw error;
    }
  }
}

/** Adds the commands among the faults of a run to its target. */
export function withCommands(
  target: RunTarget,
  faults: readonly RunFault[],
  parts: CommandParts & { readonly mayRun: boolean },
): RunTarget {
  if (!faults.some(isCommand)) return target;
  assert(parts.mayRun, "commands run only with --allow-commands");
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

/** Rejects with STORE_UNREACHABLE if the store takes too long. Does not wait after Ctrl-C. */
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
  const cure = "give the fault a command that undoes it, `undo`";
  const what = `the store does not answer ${ANSWER_SECONDS} s after the last fault`;
  return new StoreError("STORE_UNREACHABLE", `${what} (${message}): ${cure}`);
}

/** Faults as rows have them: a command is one text there, without passwords. */
export function toldFaults(faults: readonly RunFault[]) {
  return faults.map(({ run, undo: _, ...fault }) => {
    const of = run === undefined ? [...fault.of] : [formatCommand(commandWithoutPasswords(run))];
    return { ...fault, of };
  });
}
