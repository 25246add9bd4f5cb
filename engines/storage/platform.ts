// Rejects Windows. Durability depends on syncing folders, which fails there with EPERM
// (https://github.com/nodejs/node/issues/3879), and measurements need /bin/sh and POSIX signals.
// This file imports nothing, so that the command line can load it in any version of Node.

/** Returns why ringbench cannot run on a `process.platform`, with the fix; undefined if it can. */
export function findPlatformProblem(platform: string): string | undefined {
  if (platform !== "win32") return undefined;
  return "Windows is not supported; use WSL 2 (`wsl --install`), and install Node inside it";
}
