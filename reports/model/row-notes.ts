// The notes of a row that its readers recognise. Trials write them, so this file imports nothing.

/** The note of a row whose checks were omitted because other processes sent its requests. */
export const UNCHECKED_NOTE =
  "lost writes and stale reads were not checked: the load came from agents or load.cores";

/** Begins the notes on how the steps of a workload file were served and checked. */
export const STEP_NOTE_PREFIX = "workload file: ";
