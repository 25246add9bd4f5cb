// Applies the redactor (reports/redaction/) with what is known of this machine.

import fs from "node:fs";
import os from "node:os";
import { isDeepStrictEqual } from "node:util";
import type { Result } from "../../reports/model/result.ts";
import { toRedactedJson } from "../../reports/redaction/commands.ts";
import { HIDDEN } from "../../reports/redaction/names.ts";
import { ELSEWHERE } from "../../reports/redaction/paths.ts";
import {
  createRedactor,
  type Redact,
  type RedactorOptions,
  redactResult,
  type Surroundings,
} from "../../reports/redaction/redactor.ts";
import { mapTexts } from "../../reports/redaction/walk.ts";

export function describeSurroundings(workingDir = process.cwd()): Surroundings {
  const real = fs.realpathSync(workingDir);
  // The shell's $PWD keeps the symbolic links that Node resolves.
  const { PWD = real } = process.env;
  const isAlias = fs.existsSync(PWD) && fs.realpathSync(PWD) === real;
  const known = new Map<string, boolean>();
  return {
    workingDirs: [...new Set([real, workingDir, ...(isAlias ? [PWD] : [])])],
    home: os.homedir(),
    exists: (file) => known.getOrInsertComputed(file, fs.existsSync),
    variables: process.env,
    hostName: os.hostname(),
  };
}

export function createLocalRedactor(source: unknown, options?: RedactorOptions): Redact {
  return createRedactor(source, describeSurroundings(), options);
}

/** Returns a document as it may be shared. It is the same object if it has nothing to hide. */
export function redactDocument<T>(document: T): T {
  return createLocalRedactor(document)(document);
}

/** Like `redactDocument`, for a result of any release. */
export function shareResult(result: Result): Result {
  return redactResult(result, createLocalRedactor(result));
}

/** Returns a redactor that leaves the paths, for text that is meant for this machine. */
export function createSecretHider(source: unknown): Redact {
  return createLocalRedactor(source, { mapPath: ({ folder, name }) => folder + name });
}

export function hideSecrets<T>(document: T): T {
  return createSecretHider(document)(document);
}

/**
 * Whether two sets of settings are equal apart from what a redaction removes. One may come from a
 * result of any release, and the other from this command.
 */
export function isSameRedacted(left: object | undefined, right: object): boolean {
  const [ours, theirs] = [left ?? {}, right].map((each) => {
    const source = { experiment: JSON.parse(toRedactedJson(each)) };
    const mapPath = ({ name }: { readonly name: string }) => ELSEWHERE + name;
    const redacted = createLocalRedactor(source, { mapSecret: () => HIDDEN, mapPath })(source);
    // Without the parsed settings, a list of secrets looks like one secret with commas.
    return mapTexts(redacted, { text: (text) => text.replaceAll(`,${HIDDEN}`, "") });
  });
  return isDeepStrictEqual(ours, theirs);
}
