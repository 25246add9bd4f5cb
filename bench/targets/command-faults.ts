// Faults that run user-supplied commands (faults/command.ts). They are meant for external stores
// and clusters, where only the operator knows how to inject a fault. They can be added to the
// faults of any real-time target.
//
// Invariants:
//  I1. A fault is undone however the run ends, except by kill -9. It is undone even if its command
//      failed, because the command may have had a partial effect.
//  I2. A fault is not undone before its command has exited.

import assert from "node:assert";
import { formatCommand } from "../../reports/format.ts";
import { redactCommand } from "../../reports/redaction/commands.ts";
import { RunningCommand, startDetachedCommand } from "../faults/command.ts";
import { sleep, type Timer } from "../measure/time/timer.ts";
import type { RunFault } from "../plan/planned-run.ts";
import { atExit } from "../system/process/at-exit.ts";
import { StoreError } from "../system/store-error.ts";
import type { CheckedStore, RunTarget } from "./run-target.ts";
import { ScheduledFaults } from "./scheduled-faults.ts";

const RECOVERY_TIMEOUT_SECONDS = 60;
const POLL_INTERVAL_MS = 100;
/**
 * Number of keys read to check that the store has recovered. One is not enough, because keys may be
 * on different servers.
 */
const POLLED_KEYS = 32;

interface CommandDeps {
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
  readonly #deps: CommandDeps;
  /** Faults that have been injected and not yet undone. */
  readonly #active = new Set<RunFault>();
  /** The running fault commands. Unlike undo commands, they are killed when this process exits. */
  readonly #running = new Set<RunningCommand>();
  readonly #onAbort = () => {
    for (const command of this.#running) command.stop();
    void this.end();
  };
  #removeExitHook = () => {};
  #ended: Promise<void> | undefined;

  constructor(deps: CommandDeps) {
    super(deps.timer);
    this.#deps = deps;
  }

  override begin(faults: readonly RunFault[]): void {
    const { signal } = this.#deps;
    if (signal.aborted) return;
    signal.addEventListener("abort", this.#onAbort);
    this.#removeExitHook = atExit(() => {
      for (const { undo } of this.#listPendingUndos()) startDetachedCommand(undo!);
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
    this.#active.add(fault);
    const command = new RunningCommand(run!, this.#deps);
    command.killOnExit();
    this.#running.add(command);
    try {
      await command.ended;
    } catch (error) {
      // After an abort the failure is expected, because this process stopped the command.
      if (!this.#deps.signal.aborted) throw error;
    } finally {
      this.#running.delete(command);
    }
    if (forMs !== undefined) this.schedule(forMs, () => this.#undo(fault));
  }

  async #end(): Promise<void> {
    await super.end();
    for (const fault of this.#listPendingUndos()) {
      await this.#undo(fault).catch((error: Error) => void this.failures.push(error));
    }
    this.#removeExitHook();
    this.#deps.signal.removeEventListener("abort", this.#onAbort);
  }

  /** Returns the faults that must still be undone, most recent first. */
  #listPendingUndos(): RunFault[] {
    return [...this.#active].filter(({ undo }) => undo !== undefined).reverse();
  }

  async #undo(fault: RunFault): Promise<void> {
    // From here on the undo command runs independently, even if this process exits.
    this.#active.delete(fault);
    try {
      await new RunningCommand(fault.undo!, this.#deps).ended;
    } catch (error) {
      this.#deps.warn(`cannot undo a fault: ${(error as Error).message}; undo it manually`);
      throw error;
    }
  }
}

/** Wraps a target so that it also injects the run's command faults. */
export function withCommandFaults(
  target: RunTarget,
  faults: readonly RunFault[],
  deps: CommandDeps & { readonly mayRun: boolean },
): RunTarget {
  if (!faults.some(isCommand)) return target;
  assert(deps.mayRun, "command faults require --allow-commands");
  const commands = new CommandFaults(deps);
  return {
    ...target,
    injectFaults: (all) => {
      target.injectFaults(all.filter((each) => !isCommand(each)));
      commands.begin(all.filter(isCommand));
    },
    recover: async () => {
      await commands.end();
      await target.recover?.();
      const [first] = commands.failures;
      if (first !== undefined) throw first;
      if (target.checked !== undefined) await waitForRecovery(target.checked, deps);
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
async function waitForRecovery(
  { client, oracle }: CheckedStore,
  { timer, signal }: CommandDeps,
): Promise<void> {
  const keys = [...oracle.listWrittenKeys()].slice(0, POLLED_KEYS).map(({ key }) => key);
  let isTimedOut = false;
  const cancel = timer.after(RECOVERY_TIMEOUT_SECONDS * 1e9, () => {
    isTimedOut = true;
  });
  try {
    while (!signal.aborted) {
      try {
        await Promise.all(keys.map((key) => client.get(key)));
        return;
      } catch (error) {
        if (client.codeOf(error) === undefined) throw error;
        if (isTimedOut) throw createUnreachableError(error as Error);
      }
      await sleep(timer, POLL_INTERVAL_MS * 1e6);
    }
  } finally {
    cancel();
  }
}

function createUnreachableError({ message }: Error): StoreError {
  const advice = "add an `undo` command to the fault";
  const when = `${RECOVERY_TIMEOUT_SECONDS} s after the last fault`;
  const problem = `the store is still not responding ${when}`;
  return new StoreError("STORE_UNREACHABLE", `${problem} (${message}); ${advice}`);
}

/**
 * Converts faults to the form stored in rows. `of` lists the affected nodes or, for a command
 * fault, the command line as one string without passwords.
 */
export function toRowFaults(faults: readonly RunFault[]) {
  return faults.map(({ run, undo: _, ...fault }) => {
    const of = run === undefined ? [...fault.of] : [formatCommand(redactCommand(run))];
    return { ...fault, of };
  });
}
