// A pipe can be read only once, and only by this process, but every trial reads the trace. So a
// piped trace is copied to a temporary file. Plans and results keep the name that the user gave.

import fs from "node:fs";
import os from "node:os";
import { ioError } from "../../../engines/errors.ts";
import { DESCRIPTOR_PATH } from "../../../reports/text/names/trace-name.ts";
import { DataDir } from "../data-dir.ts";
import { readFileChunks } from "../files.ts";
import { createReadError } from "./input-file.ts";

/** Passes the copies, by the names of their pipes, to trials and to a restarted command. */
const COPIES_VARIABLE = "RINGBENCH_PIPED_TRACES";

const copies = new Map<string, string>(JSON.parse(process.env[COPIES_VARIABLE] ?? "[]"));
const dirs: DataDir[] = [];
let holderCount = 0;

export function isPipe(file: string): boolean {
  return DESCRIPTOR_PATH.test(file) || (fs.existsSync(file) && fs.statSync(file).isFIFO());
}

/** Returns the file to read for a trace. Throws UsageError, ENGINE_IO or ENGINE_NO_SPACE. */
export function locateTrace(file: string): string {
  if (copies.has(file)) return copies.get(file)!;
  if (!fs.existsSync(file) || !isPipe(file)) return file;
  dirs.push(new DataDir(os.tmpdir()));
  const copy = dirs.at(-1)!.emptyDir("trace");
  copyPipe(file, copy);
  copies.set(file, copy);
  return copy;
}

/** Returns the environment variables with which a child process finds the copies. */
export function getCopyVariables(): NodeJS.ProcessEnv {
  return copies.size === 0 ? {} : { [COPIES_VARIABLE]: JSON.stringify([...copies]) };
}

/** Removes the copies once no benchmark runs, since a named pipe may next deliver another trace. */
export function holdPipedTraces(): Disposable {
  holderCount++;
  return {
    [Symbol.dispose]() {
      if (--holderCount > 0 || dirs.length === 0) return;
      copies.clear();
      for (const dir of dirs.splice(0)) dir.close();
    },
  };
}

function copyPipe(file: string, copy: string): void {
  try {
    // An empty pipe has no chunks, but needs a copy too.
    fs.appendFileSync(copy, "");
    for (const chunk of readFileChunks(file)) fs.appendFileSync(copy, chunk);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).path === file) throw createReadError(file, error);
    throw ioError(error, `cannot copy ${file} to ${copy}; save the trace as a file, or set TMPDIR`);
  }
}
