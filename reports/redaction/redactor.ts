// The redactor for everything that is written to be shared.
// docs/reference/output.md has its rules, and ../README.md the reasons.
//
// Invariants:
//  I1. Values that differ in one document still differ after redaction.
//  I2. Redacting a redacted document changes nothing, and returns the same object.

import path from "node:path";
import type { Result } from "../model/result.ts";
import { hideHosts } from "./hosts.ts";
import { ELSEWHERE, type Folders, type MapPath, Paths } from "./paths.ts";
import { type MapSecret, Secrets } from "./secrets.ts";

/** What the redactor knows of the machine on which a document was written. */
export interface Surroundings extends Folders {
  readonly variables?: Readonly<Record<string, string | undefined>>;
  readonly hostName?: string;
}

/** For a document that must come out the same on every machine. */
export const NOWHERE: Surroundings = { workingDirs: [], exists: () => false };

export interface RedactorOptions {
  /** Replaces a secret. Default: with `***`, which is numbered if the name has several values. */
  readonly mapSecret?: MapSecret;
  /** Replaces a path. Default: with its shared form. */
  readonly mapPath?: MapPath;
  /** The documents that this one is compared with, whose names for files it takes over. */
  readonly others?: readonly string[];
}

export type Redact = <T>(document: T) => T;

/**
 * Learns the secrets and paths of `source`. The function that it returns redacts that document, and
 * others that belong to it, with the same placeholders.
 */
export function createRedactor(
  source: unknown,
  surroundings: Surroundings,
  options: RedactorOptions = {},
): Redact {
  const secrets = new Secrets(source, surroundings.variables);
  const { mapSecret = secrets.number() } = options;
  const paths = new Paths(secrets.hide(source, mapSecret), surroundings);
  const { mapPath = paths.share(options.others) } = options;
  return (document) => paths.map(secrets.hide(document, mapSecret), mapPath);
}

/** Returns the paths that a document has after redaction, for `RedactorOptions.others`. */
export function listSharedPaths(document: unknown): string[] {
  return new Paths(document, NOWHERE).listShared();
}

/** Redacts a result, and leaves out its embedded code if that has anything to hide. */
export function redactResult<T extends Pick<Result, "modules">>(result: T, redact: Redact): T {
  return markModules(result, redact(result));
}

/** Redacts a result for a site, which does not show the names of machines either. */
export function redactForSite(result: Result, surroundings: Surroundings, others: string[] = []) {
  const redacted = createRedactor(result, surroundings, { others })(result);
  return markModules(result, hideHosts(redacted, surroundings.hostName));
}

function markModules<T extends Pick<Result, "modules">>(original: T, redacted: T): T {
  if (redacted.modules === original.modules) return redacted;
  // Changed code would neither run nor match its hash, and its imports are of no use alone.
  const isWithheld = redacted.modules!.some(({ code }, i) => code !== original.modules![i]!.code);
  const modules = redacted.modules!.map((module, i) => {
    const { path: file, code, imports } = original.modules![i]!;
    if (code === undefined) return module;
    if (isWithheld) {
      const { code: _, isPublic: __, ...identity } = module;
      return identity;
    }
    // Shared paths do not say where a file outside the working directory lies, but a rerun must
    // restore each import in its place.
    const all = [module.path, ...(module.imports ?? [])];
    if (imports === undefined || !all.some((each) => each.startsWith(ELSEWHERE))) return module;
    const folder = path.dirname(file.replace(/^file:\/\//, ""));
    return { importPaths: imports.map((each) => path.relative(folder, each)), ...module };
  });
  return { ...redacted, modules };
}

/** Returns a warning if the redaction has removed the embedded code of a result. */
export function describeWithheldCode(original: Result, redacted: Result): string | undefined {
  const hasCode = ({ modules = [] }: Result) => modules.some(({ code }) => code !== undefined);
  if (!hasCode(original) || hasCode(redacted)) return undefined;
  return (
    "the code is left out, because it contains a secret, a home folder or a host name; " +
    "pass such values as settings, and measure again"
  );
}
