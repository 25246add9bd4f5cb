// Checks the Node version, because installers may ignore the `engines` field of package.json.

/** The first version with `node:ffi`. */
const NODE_VERSION_MIN = "26.10";

/**
 * Returns an error message if a version such as "24.19.1" is too old, and otherwise undefined. The
 * caller adds the subject.
 */
export function findNodeVersionProblem(version: string): string | undefined {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  const [majorMin = 0, minorMin = 0] = NODE_VERSION_MIN.split(".").map(Number);
  if (major > majorMin || (major === majorMin && minor >= minorMin)) return undefined;
  const advice = "install a newer Node, and put it first on the PATH";
  return `requires Node ${NODE_VERSION_MIN} or later, found ${version}; ${advice}`;
}
