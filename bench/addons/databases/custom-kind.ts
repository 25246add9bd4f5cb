// Loads a custom store adapter: a user's module that exports a ServedKind.

import { importUserModule } from "../../../engines/user-module.ts";
import { StoreError } from "../../system/store-error.ts";
import type { ServedKind } from "./served-store.ts";

/** Rejects with STORE_ADDRESS if the module does not exist or does not export a ServedKind. */
export async function loadCustomKind(specifier: string): Promise<ServedKind> {
  const exports = await importUserModule(specifier, (cause, message) => {
    return new StoreError("STORE_ADDRESS", `cannot load ${specifier}: ${message}`, { cause });
  });
  if (exports === undefined) {
    throw new StoreError("STORE_ADDRESS", `cannot find the module ${specifier}; specify its path`);
  }
  const kind = (exports.store ?? exports.default ?? {}) as Partial<ServedKind>;
  const createInvalidExportError = (problem: string) => {
    return new StoreError(
      "STORE_ADDRESS",
      `${specifier} does not export a valid ServedKind as "store": ${problem}`,
    );
  };
  if (typeof kind.name !== "string" || kind.name === "")
    throw createInvalidExportError("`name` is missing");
  if (typeof kind.connect !== "function")
    throw createInvalidExportError("`connect` is not a function");
  for (const list of ["schemes", "reads", "writes"] as const) {
    if (!Array.isArray(kind[list]) || kind[list].length === 0) {
      throw createInvalidExportError(`\`${list}\` must be a non-empty array of strings`);
    }
  }
  return kind as ServedKind;
}
