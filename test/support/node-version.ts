/** Returns a flag that makes Node claim another version. */
export function imitateNodeVersion(version: string): string {
  const code = `Object.defineProperty(process.versions, "node", { value: "${version}" })`;
  return `--import=data:text/javascript,${encodeURIComponent(code)}`;
}
