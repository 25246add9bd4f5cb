// Messages between the fault suite and its engine processes.

import type { Durability, EngineOptions } from "../../engines/engine.ts";
import type { FaultName } from "../../reports/model/fault-kinds.ts";
import type { Outcome } from "./check-store.ts";
import type { FaultyCycleResult } from "./write-cycles.ts";

export interface EngineTask {
  /**
   * - `try`: runs or checks one case per request.
   * - `write`: writes until the process is killed.
   * - `live`: runs all open-write-close cycles of a store.
   * - `recover`: opens and closes the existing store.
   * - `write in need`: keeps writing while injected I/O errors make some writes fail.
   */
  readonly task: "try" | "write" | "live" | "recover" | "write in need";
  /** The engine's name or module path, as the user specified it. */
  readonly specifier: string;
  readonly durability: Durability;
  readonly settings: EngineOptions["settings"];
  readonly seed: number;
  /** An existing directory. The engine keeps its files in the subdirectory `store`. */
  readonly dir: string;
}

/**
 * Status lines that report whether suite code or engine code runs from now on. A busy engine
 * process repeats its line as a heartbeat, so that it is not treated as hung. A process that runs
 * under strace appends ` by PID`.
 */
export const SUITE_RUNNING = "suite works";
export const ENGINE_RUNNING = "engine works";

/** The line that a process prints once it has opened its store. */
export const OPENED = "opened";

/**
 * A store that a separate writer process left in `dir`. `what` describes the fault. After a kill,
 * `acknowledged` is the number of the last acknowledged write; after injected I/O errors,
 * `faultyCycle` lists the values that each key may hold.
 */
export type StoreAfterFault = { readonly dir: string; readonly what: string } & (
  | { readonly acknowledged: number }
  | { readonly faultyCycle: FaultyCycleResult }
);

export type CaseRequest = { readonly fault: string; readonly n: number } | StoreAfterFault;

export interface FaultCaseResult {
  readonly outcome: Outcome;
  /** Describes the injected fault and what was observed. */
  readonly what: string;
  /** Whether a read returned a value that was never written. */
  readonly hasUnwrittenValue?: boolean;
  /** Whether the outcome is incorrect, but breaks no guarantee that the engine declares. */
  readonly isExcused?: boolean;
}

/**
 * The response to a request: null if the case does not exist, or `NotTried` if no case of this
 * fault can run.
 */
export type CaseResponse = FaultCaseResult | NotTried | null;

/**
 * The control of the faults that damage files. Their even cases damage the store of its case 0,
 * which was killed, and their odd cases that of its case 1, which was closed.
 */
export const CONTROL = "no damage" satisfies FaultName;
export const CONTROL_STORES = ["killed", "closed"] as const;

export interface NotTried {
  readonly notTried: string;
}

/**
 * The number of cases that a fault has. If the fault cannot be injected into this engine,
 * `notTried` holds the reason.
 */
export interface FaultScope {
  /** The number of cases; Number.MAX_SAFE_INTEGER if it is unbounded. */
  readonly possible: number;
  readonly notTried?: string;
  /** How the fault is injected, if that differs between engines. */
  readonly how?: string;
  /**
   * Whether a separate process writes the store (external-writer.ts), so that the engine process
   * only checks the result.
   */
  readonly hasExternalWriter?: boolean;
  /** Whether the fault damages the stores of the control. */
  readonly isDamage?: boolean;
  /** Whether the engine declares no guarantee for this fault, so that any outcome is excused. */
  readonly isUnguarded?: boolean;
}
