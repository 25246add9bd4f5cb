// Records the port of the cluster's page in its folder, for the next start and for `status`.

import fs from "node:fs";
import path from "node:path";
import { ignoreIoErrors } from "../../../../engines/errors.ts";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import { isRunning } from "../../../system/data-dir.ts";

const PAGE_FILE = "page.json";

interface PageRecord {
  readonly port?: number;
  /** The process that serves the page, while it does. */
  readonly pid?: number;
}

export function readPageRecord(dir: string): PageRecord {
  try {
    const { port, pid } = JSON.parse(fs.readFileSync(path.join(dir, PAGE_FILE), "utf8"));
    return Number.isInteger(port) ? { port, pid } : {};
  } catch {
    return {};
  }
}

/** A full disk is ignored, since the page then merely gets another port. */
export function writePageRecord(dir: string, record: PageRecord): void {
  ignoreIoErrors(() => saveFile(path.join(dir, PAGE_FILE), `${JSON.stringify(record)}\n`));
}

/** Returns undefined unless the page is being served. */
export function findPageUrl(dir: string): string | undefined {
  const { port, pid } = readPageRecord(dir);
  return pid !== undefined && isRunning(pid) ? `http://127.0.0.1:${port}/` : undefined;
}
