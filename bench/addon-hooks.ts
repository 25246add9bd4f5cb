// How the core reaches a feature that an add-on provides.

import { ADDONS } from "./addons.ts";
import { UsageError } from "./system/usage.ts";

/** For each member of `Addon` that imports a feature: the type of that feature. */
type Hooks = {
  [Name in keyof Members as Members[Name] extends () => Promise<object> ? Name : never]: Awaited<
    ReturnType<Extract<Members[Name], () => unknown>>
  >;
};
type Members = Required<(typeof ADDONS)[number]>;

/** Resolves to undefined if no add-on provides the hook. */
export async function findHook<Name extends keyof Hooks>(name: Name) {
  const load = ADDONS.find((addon) => name in addon)?.[name];
  return await (load as (() => Promise<Hooks[Name]>) | undefined)?.();
}

/**
 * Rejects with UsageError if no add-on provides the hook.
 *
 * @param feature what the user has asked for, such as a flag
 */
export async function requireHook<Name extends keyof Hooks>(name: Name, feature: string) {
  const hook = await findHook(name);
  if (hook === undefined) throw createMissingAddonError(feature);
  return hook;
}

export function createMissingAddonError(feature: string): UsageError {
  const problem = `${feature} requires an add-on that this copy of ringbench lacks`;
  return new UsageError(`${problem}; remove ${feature}, or install the complete package`);
}
