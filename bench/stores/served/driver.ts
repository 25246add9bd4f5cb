// The drivers of stores: packages that a user installs for the stores he has.

import { installedVersion } from "../../../engines/native/package.ts";
import { StoreError } from "../../system/store-error.ts";

/** Rejects with STORE_PACKAGE, in one line, when the package is not installed or does not load. */
export async function loadDriver<T>(packageName: string, load: () => Promise<T>): Promise<T> {
  try {
    return await load();
  } catch (cause) {
    const { code, message } = cause as Error & { readonly code?: string };
    const isMissing = code === "ERR_MODULE_NOT_FOUND" && !isInstalled(packageName);
    throw new StoreError(
      "STORE_PACKAGE",
      isMissing
        ? `this store needs the package ${packageName}: npm install ${packageName}`
        : `the package ${packageName} does not load: ${message.split("\n")[0]}`,
      { cause },
    );
  }
}

function isInstalled(packageName: string): boolean {
  return installedVersion(packageName) !== "not installed";
}

/** The same bytes as a Buffer, since some drivers take nothing else. */
export function bufferOf({ buffer, byteOffset, length }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, length);
}
