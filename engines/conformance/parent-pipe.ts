// A child process of the conformance suite reports to its parent with lines on a dedicated file
// descriptor.

import fs from "node:fs";

export const LINES_FD = 3;

/** Writes synchronously, so that lines sent before a kill arrive. */
export function sendLineToParent(line: string): void {
  const bytes = Buffer.from(`${line}\n`);
  let written = 0;
  while (written < bytes.length) {
    try {
      written += fs.writeSync(LINES_FD, bytes, written);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") process.exit(1);
    }
  }
}
