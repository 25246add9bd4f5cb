// Hashes files without holding them in memory.

import { createHash } from "node:crypto";
import { readFileChunks } from "./files.ts";

export function hashLargeFile(file: string): string {
  const hash = createHash("sha256");
  for (const chunk of readFileChunks(file)) hash.update(chunk);
  return hash.digest("hex");
}
