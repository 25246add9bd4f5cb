// A child process of the conformance suite reports to its parent with lines on a dedicated file
// descriptor.

import fs from "node:fs";

export const LINES_FD = 3;

/** Writes synchronously, so that lines sent before a kill arrive. */
export function say(line: string): void {
  const bytes = Buffer.from(`${line}\n`);
  let done = 0;
  while (done < bytes.length) {
    try {
      done += fs.writeSync(LINES_FD, bytes, done);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") process.exit(1);
    }
  }
}
