// What is said between the runner and the process or thread that executes a start.

import type { HistoryEvent } from "../../../cluster/checking/history.ts";
import type { Row } from "../../../reports/model/result.ts";
import type { Progress } from "../../measure/progress.ts";
import type { LiveState } from "../../measure/watch.ts";
import type { PlannedStart } from "../../plan/planned-run.ts";
import type { RunObserver, StoreAccount } from "../execute-run.ts";

/** What the process is started with. */
export interface ServedStart {
  readonly start: PlannedStart;
  readonly dataParent: string;
}

export interface StartRequests {
  /** Executes the next run, or a slice of it. */
  readonly next: {
    /** Whether nobody waits, so that the run may end in this slice. */
    readonly ask: { readonly isAlone: boolean };
    /** Without `done`, the run goes on in the next slice; without a row, the start is over. */
    readonly answer: { readonly done?: { readonly row?: Row } };
  };
}

/** A call of the observer. */
export type RunNote =
  | { readonly kind: "begin"; readonly label: string; readonly timed: boolean }
  | { readonly kind: "update"; readonly progress: Progress }
  | { readonly kind: "end"; readonly row: Row | undefined }
  | { readonly kind: "leftOut"; readonly line: string }
  | { readonly kind: "kept"; readonly account: StoreAccount }
  | { readonly kind: "state"; readonly state: LiveState }
  | { readonly kind: "history"; readonly events: readonly HistoryEvent[] };

/** @param keepsHistory whether the observer wants the requests to clusters and their answers. */
export function tellingObserver(
  tell: (note: RunNote) => void,
  keepsHistory = false,
): Omit<RunObserver, "signal"> {
  return {
    progress: {
      begin: (label, timed) => tell({ kind: "begin", label, timed }),
      update: (progress) => tell({ kind: "update", progress }),
      end: (row) => tell({ kind: "end", row }),
      leftOut: (line) => tell({ kind: "leftOut", line }),
    },
    onState: (state) => tell({ kind: "state", state }),
    onKept: (account) => tell({ kind: "kept", account }),
    ...(keepsHistory ? { onHistory: (events) => tell({ kind: "history", events }) } : {}),
  };
}

export function passOn(note: RunNote, { progress, onState, onKept, onHistory }: RunObserver): void {
  if (note.kind === "begin") progress.begin(note.label, note.timed);
  else if (note.kind === "update") progress.update(note.progress);
  else if (note.kind === "end") progress.end(note.row);
  else if (note.kind === "leftOut") progress.leftOut(note.line);
  else if (note.kind === "state") onState?.(note.state);
  else if (note.kind === "kept") onKept?.(note.account);
  else onHistory?.(note.events);
}
