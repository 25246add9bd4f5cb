// Checks the Node version, because installers may ignore the `engines` field of package.json.

const NODE_MAJOR_MIN = 26;

/** Returns an error message if a version such as "18.19.1" is too old, and otherwise undefined. */
export function findNodeVersionProblem(version: string): string | undefined {
  if (Number.parseInt(version, 10) >= NODE_MAJOR_MIN) return undefined;
  return describeNodeRequirement(version);
}

/** Returns a message with the required version and how to get it. The caller adds the subject. */
export function describeNodeRequirement(version: string): string {
  const advice =
    "install a newer version and put it on the PATH, or use `npx " +
    "node` if your project includes one";
  return `requires Node ${NODE_MAJOR_MIN} or newer, found ${version}; ${advice}`;
}
