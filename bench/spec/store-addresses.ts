/**
 * Returns the URL scheme of an address: "redis" for both redis://HOST and ./mine.ts#redis://HOST.
 */
export function parseScheme(address: string): string {
  return /(?:^|#)([a-z][a-z0-9+-]*):\/\//.exec(address)?.[1] ?? "";
}

/** Matches MODULE#ADDRESS, where the module is a custom adapter: ./mine.ts#mine://127.0.0.1:7000 */
export const MODULE_ADDRESS_PATTERN = /^((?:file:)?[^#:]+)#(.+)$/;
