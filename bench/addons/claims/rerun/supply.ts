// `run RESULT --supply NAME=VALUE`: puts back what the redactor has removed from a result. The
// values go into its rows too, so that they can be compared with the rows of the rerun.

import type { Result } from "../../../../reports/model/result.ts";
import { ELSEWHERE } from "../../../../reports/redaction/paths.ts";
import { asSpecifier, readModule } from "../../../plan/user-modules.ts";
import {
  fillPlaceholders,
  listPlaceholders,
  type Placeholder,
} from "../../../system/placeholders.ts";
import { UsageError } from "../../../system/usage.ts";

/** A rerun takes no addresses and no folders for its data from a result. */
const IGNORED_SETTINGS = new Set(["store", "addresses", "target", "dir", "keep", "tls", "title"]);

const VALUE_NAMES = { secret: "SECRET", path: "PATH", host: "HOST" } as const;

/** Throws UsageError unless `given` has exactly the values that the rerun needs. */
export function supplyMissing<T extends Result>(
  file: string,
  result: T,
  given: readonly string[],
): T {
  const needed = listNeeded(result);
  const values = new Map(given.map((text) => parseSupply(text, needed)));
  const missing = needed
    .filter(({ name }) => !values.has(name))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  if (missing.length > 0) {
    const flags = missing.map(({ kind, name }) => `--supply ${name}=${VALUE_NAMES[kind]}`);
    const all = missing.map((placeholder) => describe(placeholder, result));
    const permission = result.modules?.length ? ". Running its code also needs --allow-code" : "";
    const advice = `add ${flags.join(" ")}${permission}`;
    throw new UsageError(`${file} does not contain ${all.join(", ")}; ${advice}`);
  }
  const filled = fillPlaceholders(result, ({ name }) => values.get(name));
  const imports = locateImports(filled);
  return fillPlaceholders(filled, ({ text }) => imports.get(text));
}

function listNeeded({ experiment, modules = [] }: Result): Placeholder[] {
  const used = JSON.stringify(experiment, (name, value) => {
    // Only the flag `cluster` has addresses. The group of an experiment has objects.
    const isAddress = name === "cluster" && typeof [value].flat()[0] === "string";
    return IGNORED_SETTINGS.has(name) || isAddress ? undefined : value;
  });
  // A binary file is never embedded, and its importer finds it only in its own place.
  const isEmbedded = (file: string) =>
    modules.some(({ path, code }) => path === file && code !== undefined);
  const restorable = modules.filter(({ path, imports = [] }) => {
    return (
      isEmbedded(path) && imports.every((each) => isEmbedded(each) || !each.startsWith(ELSEWHERE))
    );
  });
  return listPlaceholders({ experiment: JSON.parse(used) }).filter(({ text }) => {
    return !restorable.some(({ path }) => path === text);
  });
}

function parseSupply(text: string, needed: readonly Placeholder[]): [string, string] {
  const placeholder = needed.find(({ name }) => text.startsWith(`${name}=`));
  if (placeholder === undefined) {
    // The text is not quoted, because it may be a secret without its name.
    const names = needed.map(({ name }) => name).join(", ");
    const advice = names === "" ? "lacks nothing, so remove it" : `lacks ${names}`;
    throw new UsageError(`--supply takes NAME=VALUE for what the result lacks; this one ${advice}`);
  }
  const { kind, name } = placeholder;
  const value = text.slice(name.length + 1);
  return [name, kind === "path" && !value.startsWith("./") ? asSpecifier(value) : value];
}

function describe(
  { kind, name, text }: Placeholder,
  { modules = [], traces = [] }: Result,
): string {
  if (kind === "secret") return `the secret ${name}`;
  if (kind === "host") return `the host that it calls ${text}`;
  const { sha256 } = [...modules, ...traces].find(({ path }) => path === text) ?? {};
  return `the path of ${name}${sha256 === undefined ? "" : ` (SHA-256 ${sha256})`}`;
}

/**
 * Finds the imports outside the working directory through the modules that import them. Equal code
 * has its imports in the same order, and `restoreCode` verifies all hashes.
 */
function locateImports({ modules = [] }: Result): Map<string, string | undefined> {
  const unembedded = new Set(modules.flatMap(({ path, code }) => (code === undefined ? path : [])));
  const entries = modules.flatMap(({ path, imports = [] }) => {
    if (!imports.some((each) => each.startsWith(ELSEWHERE) && unembedded.has(each))) return [];
    const local = readModule(path)[0]?.imports;
    return imports.map((each, i) => [each, local?.[i]] as const);
  });
  return new Map(entries);
}
