// Loads store drivers: optional npm packages that users install for the stores they want to
// benchmark.

import { readInstalledVersion } from "../../../engines/native/package.ts";
import { StoreError } from "../../system/store-error.ts";

/** Rejects with a one-line STORE_PACKAGE error if the package is not installed or fails to load. */
export async function loadDriver<T>(packageName: string, load: () => Promise<T>): Promise<T> {
  try {
    return await load();
  } catch (cause) {
    const { code, message } = cause as Error & { readonly code?: string };
    const isMissing = code === "ERR_MODULE_NOT_FOUND" && !isInstalled(packageName);
    throw new StoreError(
      "STORE_PACKAGE",
      isMissing
        ? `this store requires the package ${packageName}: npm install ${packageName}`
        : `cannot load the package ${packageName}: ${message.split("\n")[0]}`,
      { cause },
    );
  }
}

function isInstalled(packageName: string): boolean {
  return readInstalledVersion(packageName) !== "not installed";
}

/** Wraps the bytes in a Buffer without copying them, because some drivers accept only Buffers. */
export function wrapInBuffer({ buffer, byteOffset, length }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, length);
}
