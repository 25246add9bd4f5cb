// Resolves the `compaction` setting to a policy: either a built-in policy or a user module. A user
// module is imported once, before a store is opened with it.

import { EngineError } from "../../errors.ts";
import { describeMissingFile, importUserModule, toAbsoluteSpecifier } from "../../user-module.ts";
import type { CompactionPolicy } from "../policy.ts";
import { lazyLeveled } from "./lazy-leveled.ts";
import { leveled } from "./leveled.ts";
import { tiered } from "./tiered.ts";

export const DEFAULT_POLICY = leveled;
const BUILT_IN_POLICIES = [leveled, tiered, lazyLeveled];
/** The upper limit for a policy's `runs`: the most sorted runs that it may leave in level 0. */
const RUNS_MAX = 20;

const known = new Map(BUILT_IN_POLICIES.map((policy) => [policy.name, policy]));

/** Returns the names of the built-in policies. */
export function listPolicyNames(): readonly string[] {
  return BUILT_IN_POLICIES.map(({ name }) => name);
}

/** Returns a built-in policy, or a policy that `loadPolicy` has already loaded. */
export function findLoadedPolicy(name: string): CompactionPolicy | undefined {
  return known.get(toAbsoluteSpecifier(name));
}

/**
 * Loads the policy that a module exports as `policy` or `default`. Returns undefined if there is no
 * such module.
 *
 * Throws ENGINE_OPTION for a module without a policy, and ENGINE_UNAVAILABLE for a module that
 * fails to load.
 */
export async function loadPolicy(name: string): Promise<CompactionPolicy | undefined> {
  const exports = await importUserModule(name, (cause, message) => {
    const what = `cannot load compaction policy ${name}: ${message}`;
    return new EngineError("ENGINE_UNAVAILABLE", what, { cause });
  });
  if (exports === undefined) return undefined;
  const policy = checkPolicy(exports.policy ?? exports.default, name);
  known.set(toAbsoluteSpecifier(name), policy);
  return policy;
}

function checkPolicy(candidate: unknown, module: string): CompactionPolicy {
  const { name, runs, plan } = (candidate ?? {}) as Partial<CompactionPolicy>;
  const createError = (what: string): EngineError => {
    const message = `compaction module ${module} does not export a valid CompactionPolicy: ${what}`;
    return new EngineError("ENGINE_OPTION", `${message}; export the policy as \`policy\``);
  };
  if (typeof plan !== "function") throw createError("`plan` is not a function");
  if (typeof name !== "string" || name === "") throw createError("`name` is missing");
  const isValidRuns = Number.isInteger(runs) && runs! >= 1 && runs! <= RUNS_MAX;
  if (!isValidRuns)
    throw createError(
      `\`runs\` must be an integer from 1 to ${RUNS_MAX} (rule P4 in docs/extend/own-policy.md)`,
    );
  return candidate as CompactionPolicy;
}

/** Creates the error for a name that matches neither a built-in policy nor a module. */
export function createUnknownPolicyError(name: string): EngineError {
  const custom = "the path or package name of a custom policy";
  const known = `use ${listPolicyNames().join(", ")}, or ${custom}`;
  const missing = describeMissingFile(name);
  const why = missing === undefined ? `; ${known}` : `: ${missing}`;
  const what = `setting compaction of engine lsm: unknown policy "${name}"`;
  return new EngineError("ENGINE_OPTION", `${what}${why}`);
}
