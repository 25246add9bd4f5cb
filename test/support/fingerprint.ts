import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";

/** Returns the name, metadata and content hash of every file, to detect any modification. */
export function fingerprintFolder(dir: string): string[] {
  const entries = fs.readdirSync(dir, { recursive: true, withFileTypes: true });
  const files = entries.map((entry) => path.join(entry.parentPath, entry.name)).sort();
  return [dir, ...files].map((file) => {
    const stat = fs.statSync(file, { bigint: true });
    const bytes = stat.isFile() ? fs.readFileSync(file) : "";
    const hash = createHash("sha256").update(bytes).digest("hex");
    return `${file} ${stat.size} ${stat.mode} ${stat.mtimeNs} ${stat.ctimeNs} ${hash}`;
  });
}
