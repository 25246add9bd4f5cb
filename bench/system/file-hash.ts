// Hashes files without holding them in memory.

import { createHash } from "node:crypto";
import fs from "node:fs";

let chunk: Buffer | undefined;

export function hashLargeFile(file: string): string {
  const hash = createHash("sha256");
  chunk ??= Buffer.alloc(2 ** 20);
  const descriptor = fs.openSync(file, "r");
  try {
    for (;;) {
      const length = fs.readSync(descriptor, chunk);
      if (length === 0) return hash.digest("hex");
      hash.update(chunk.subarray(0, length));
    }
  } finally {
    fs.closeSync(descriptor);
  }
}
