// Checks the Node version, because installers may ignore the `engines` field of package.json.

const NEEDED = 24;

/** Returns an error message if a version such as "18.19.1" is too old, and otherwise undefined. */
export function nodeProblem(version: string): string | undefined {
  if (Number.parseInt(version, 10) >= NEEDED) return undefined;
  return needsNode(version);
}

/** Returns a message with the required version and how to get it. The caller adds the subject. */
export function needsNode(version: string): string {
  const cure =
    "install a newer version and put it on the PATH, or use `npx " +
    "node` if your project includes one";
  return `requires Node ${NEEDED} or newer, found ${version}; ${cure}`;
}
