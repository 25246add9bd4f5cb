// Decides whether a caller may use `getOverlapped` in place of `get`.

import type { Engine } from "./engine.ts";

/**
 * Returns whether the engine has a `getOverlapped` that belongs to its `get`. A proxy, a subclass
 * or a patch that replaces only `get` inherits a `getOverlapped` that would bypass it.
 */
export function canOverlapGets(engine: Engine): boolean {
  let owner: Partial<Engine> | null = engine;
  while (owner !== null && !Object.hasOwn(owner, "getOverlapped")) {
    owner = Object.getPrototypeOf(owner);
  }
  return owner?.getOverlapped !== undefined && owner.get === engine.get;
}
