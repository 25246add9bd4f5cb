// Hashes files without holding them in memory.

import { createHash } from "node:crypto";
import fs from "node:fs";
import { withDescriptor } from "./files.ts";

let chunk: Buffer | undefined;

export function hashLargeFile(file: string): string {
  const hash = createHash("sha256");
  return withDescriptor(file, (descriptor) => {
    chunk ??= Buffer.alloc(2 ** 20);
    for (;;) {
      const length = fs.readSync(descriptor, chunk);
      if (length === 0) return hash.digest("hex");
      hash.update(chunk.subarray(0, length));
    }
  });
}
