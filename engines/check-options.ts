// Rejects engine options of the wrong type, and misspelled option names. A JavaScript caller has no
// compiler to catch these, and a store that ignored `durabilty: "sync"` would lose acknowledged
// writes. Each option is documented at `EngineOptions` in engine.ts.

import { inspect } from "node:util";
import type { EngineOptions } from "./engine.ts";
import { EngineError } from "./errors.ts";

type Rule = readonly [expected: string, accepts: (value: unknown) => boolean];

const BOOLEAN: Rule = ["true or false", (value) => typeof value === "boolean"];

const RULES: Readonly<Record<keyof EngineOptions, Rule>> = {
  dir: ["the path of a folder", (value) => typeof value === "string" && value !== ""],
  durability: oneOf("memory", "os", "group", "sync"),
  fileSystem: withMethod("a FileSystem", "openSync"),
  errorIfMissing: BOOLEAN,
  cacheBytes: ["a number of bytes, 0 or more", (value) => typeof value === "number" && value >= 0],
  writeGrouping: oneOf("one", "tick"),
  background: oneOf("worker", "inline"),
  spreadsWork: BOOLEAN,
  firstMemtableFraction: [
    "a number from 0.25 to 1",
    (value) => typeof value === "number" && value >= 0.25 && value <= 1,
  ],
  clock: withMethod("a Clock", "now"),
  onEvent: ["a function", (value) => typeof value === "function"],
  settings: ["an object", (value) => typeof value === "object"],
  scratch: BOOLEAN,
  strictRecovery: BOOLEAN,
};

function oneOf(...values: readonly string[]): Rule {
  const expected = values.map((value) => inspect(value)).join(" or ");
  return [expected, (value) => values.includes(value as string)];
}

function withMethod(expected: string, method: string): Rule {
  return [expected, (value) => typeof (value as Record<string, unknown>)[method] === "function"];
}

/**
 * Throws ENGINE_OPTION for a missing `dir`, a value of the wrong type or out of range, or a name
 * that looks like a misspelled option. Other unknown names are allowed, because programs pass along
 * their own fields. An option that is undefined or null counts as absent.
 */
export function checkOptions(options: unknown): void {
  const given = (typeof options === "object" ? (options ?? {}) : {}) as Record<string, unknown>;
  for (const name of Object.keys(given)) {
    if (Object.hasOwn(RULES, name)) continue;
    const suggestion = Object.keys(RULES).find((known) => isNearMiss(name, known));
    if (suggestion === undefined) continue;
    throw new EngineError("ENGINE_OPTION", `unknown option ${name}; did you mean ${suggestion}?`);
  }
  const example = 'pass the options as an object, such as { dir: "data" }';
  if (given.dir === undefined || given.dir === null) {
    throw new EngineError("ENGINE_OPTION", `the option dir is missing; ${example}`);
  }
  for (const [name, [expected, accepts]] of Object.entries(RULES)) {
    const value = given[name];
    if (value === undefined || value === null || accepts(value)) continue;
    const shown = inspect(value, { depth: -1 });
    const advice = name === "dir" ? example : "correct it, or omit it to use the default";
    const message = `the option ${name} must be ${expected}, got ${shown}; ${advice}`;
    throw new EngineError("ENGINE_OPTION", message);
  }
}

function isNearMiss(name: string, known: string): boolean {
  // Short names allow no edits, because one edit gives another word: `lock` is not a typo of
  // `clock`.
  const editsMax = known.length <= 5 ? 0 : known.length < 10 ? 1 : 2;
  return isWithinEdits(name.toLowerCase().replace(/[-_]/g, ""), known.toLowerCase(), editsMax);
}

/** An edit inserts, removes or replaces a letter, or swaps two adjacent ones. */
function isWithinEdits(a: string, b: string, edits: number): boolean {
  if (a === b) return true;
  if (a[0] === b[0]) return isWithinEdits(a.slice(1), b.slice(1), edits);
  if (edits === 0) return false;
  const skip = (inA: number, inB: number) => isWithinEdits(a.slice(inA), b.slice(inB), edits - 1);
  return skip(1, 0) || skip(0, 1) || skip(1, 1) || (a[0] === b[1] && a[1] === b[0] && skip(2, 2));
}
