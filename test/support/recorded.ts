// Recorded files are derived from the code and committed, so that a change shows up in a diff.
// `npm run -s record` runs every test file that calls an `expectRecorded` function, which then
// writes its file again.

import fs from "node:fs";
import path from "node:path";
import { expect } from "vitest";

export const RECORD_COMMAND = "`npm run -s record`";

export const isRecording = process.env.RINGBENCH_RECORD === "1";

/** These folders hold what a release wrote, and prove that later releases can read it. */
const RELEASED = /^test\/promises\/(?:releases|runs|sites)\//;

/** The files that this process has compared. A second text for a file must equal the first. */
const seen = new Map<string, string>();

/**
 * Compares `text` with the recorded file, or replaces that while recording.
 *
 * @param file a path from the root of the repository, or an absolute one
 */
export function expectRecorded(file: string, text: string): void {
  const name = path.relative(".", file);
  if (RELEASED.test(name)) throw new Error(`a release wrote ${name}, so it cannot be recorded`);
  const first = seen.get(name) ?? text;
  seen.set(name, first);
  expect(text, `two results for ${name} differ, which recording cannot fix`).toBe(first);
  const recorded = fs.existsSync(file) ? fs.readFileSync(file, "utf8") : undefined;
  if (isRecording && text !== recorded) {
    fs.writeFileSync(file, text);
    return;
  }
  const fix = `if the change is intended, run ${RECORD_COMMAND} and review the diff`;
  expect(text, `${name} is stale; ${fix}`).toBe(recorded);
}
