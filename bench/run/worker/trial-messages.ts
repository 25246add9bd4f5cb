// Messages between the runner and the process or thread that executes a trial.

import type { HistoryEvent } from "../../../cluster/checking/history.ts";
import type { Row } from "../../../reports/model/result.ts";
import type { RowCheck } from "../../../reports/model/row/checks.ts";
import type { Step } from "../../measure/pacer.ts";
import type { Progress } from "../../measure/progress.ts";
import type { LiveState } from "../../measure/record/watch.ts";
import type { PlannedTrial } from "../../plan/planned-run.ts";
import type { SliceGrant } from "../../system/gate-link.ts";
import { isEmbedded } from "../../targets.ts";
import type {
  CrashVerdict,
  Ending,
  LastWrites,
  RunObserver,
  StepLimit,
  StoreActivity,
} from "../run-observer.ts";

/** The task that the worker process is started with. */
export interface TrialTask {
  /** The trial to execute. */
  readonly start: PlannedTrial;
  readonly dataParent: string;
  /** The files of `--tls`, from which the worker reads its own credentials. */
  readonly tls?: string | undefined;
  /** Whether faults may run user-supplied commands. */
  readonly allowsCommands?: boolean | undefined;
  /** Asks for the crash check. The worker saves its `LastWrites` here before it kills itself. */
  readonly crashFile?: string | undefined;
  readonly ending?: Ending | undefined;
}

/** Whether the trial always has a process of its own, as that of an engine does. */
export function isEngineLike({ runs: [first] }: PlannedTrial): boolean {
  return isEmbedded(first!) || first!.isAged === true;
}

export interface TrialRequests {
  /** Executes the next run. Under an interleaver it executes only a slice of it. */
  readonly next: { readonly ask: SliceGrant; readonly answer: Step };
  /** Opens the store of a killed worker instead of executing the trial, and reads it back. */
  readonly reopen: {
    readonly ask: LastWrites;
    readonly answer: { readonly check: RowCheck; readonly recoveryMs: number };
  };
}

/**
 * A call of a `RunObserver` method, as a message. `leftOut` reports skipped work, and `kept`
 * reports the activity of a store that is kept between trials.
 */
export type RunNote =
  | { readonly kind: "begin"; readonly label: string; readonly timed: boolean }
  | { readonly kind: "update"; readonly progress: Progress }
  | { readonly kind: "end"; readonly row: Row | undefined }
  | { readonly kind: "leftOut"; readonly line: string }
  | { readonly kind: "kept"; readonly account: StoreActivity }
  | { readonly kind: "state"; readonly state: LiveState }
  | { readonly kind: "findings"; readonly findings: unknown }
  | { readonly kind: "crash"; readonly verdicts: readonly CrashVerdict[] }
  | { readonly kind: "steps"; readonly limit: StepLimit | undefined }
  | { readonly kind: "history"; readonly events: readonly HistoryEvent[] };

/**
 * Creates an observer that forwards each call as a message.
 * @param keepsHistory whether to forward the history of cluster requests and responses too.
 */
export function createForwardingObserver(
  send: (note: RunNote) => void,
  keepsHistory = false,
): Omit<RunObserver, "signal"> {
  return {
    progress: {
      begin: (label, timed) => send({ kind: "begin", label, timed }),
      update: (progress) => send({ kind: "update", progress }),
      end: (row) => send({ kind: "end", row }),
      reportSkipped: (line) => send({ kind: "leftOut", line }),
    },
    onState: (state) => send({ kind: "state", state }),
    onStoreActivity: (activity) => send({ kind: "kept", account: activity }),
    onFindings: (findings) => send({ kind: "findings", findings }),
    onSteps: (limit) => send({ kind: "steps", limit }),
    ...(keepsHistory ? { onHistory: (events) => send({ kind: "history", events }) } : {}),
  };
}

/** Delivers a forwarded message to the real observer. */
export function dispatchRunNote(
  note: RunNote,
  { progress, onState, onStoreActivity, onFindings, onHistory, onCrashCheck }: RunObserver,
): void {
  if (note.kind === "begin") progress.begin(note.label, note.timed);
  else if (note.kind === "update") progress.update(note.progress);
  else if (note.kind === "end") progress.end(note.row);
  else if (note.kind === "leftOut") progress.reportSkipped(note.line);
  else if (note.kind === "state") onState?.(note.state);
  else if (note.kind === "kept") onStoreActivity?.(note.account);
  else if (note.kind === "findings") onFindings?.(note.findings);
  else if (note.kind === "crash") onCrashCheck?.(note.verdicts);
  else if (note.kind === "history") onHistory?.(note.events);
}
