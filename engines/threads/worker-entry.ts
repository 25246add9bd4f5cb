// Starts worker threads so that they work under any Node flags of the program that uses ringbench.

import { getCompileCacheDir } from "node:module";

/**
 * Returns an entry point URL for a worker that runs the module at `file`.
 *
 * A worker reads NODE_OPTIONS again. If that contains `--input-type`, Node rejects a file as the
 * entry point (ERR_INPUT_TYPE_NOT_ALLOWED), but still allows importing it.
 */
export function createWorkerEntry(file: URL): URL {
  const source = `import ${JSON.stringify(file.href)};`;
  return new URL(`data:text/javascript,${encodeURIComponent(source)}`);
}

/** Flags that a worker must inherit from the main program, matched as `--flag=value`. */
const SHARED_FLAGS: readonly RegExp[] = [
  // Without these, the worker would bypass the program's restrictions.
  /^--(?:permission|allow-[a-z-]+|no-addons|(?:no-)?experimental-ffi)(?:=|$)/,
  /^--(?:no-warnings|disable-warning)(?:=|$)/,
  // Without these, the worker could not resolve packages: Yarn's Plug'n'Play has no node_modules.
  /^--preserve-symlinks$/,
  /^(?:-r|--require|--(?:experimental-)?loader)=.*\.pnp\./,
];

/**
 * Returns the `execArgv` of a worker. By default it would inherit all flags, and run the program's
 * preloaded modules, such as instrumentation or the hooks of a test runner, once more.
 */
export function getWorkerExecArgv(execArgv: readonly string[] = process.execArgv): string[] {
  const flags: string[][] = [];
  for (const arg of execArgv) {
    if (arg.startsWith("-")) flags.push([arg]);
    else flags.at(-1)?.push(arg);
  }
  return flags
    .filter((flag) => SHARED_FLAGS.some((pattern) => pattern.test(flag.join("="))))
    .flat();
}

/**
 * Returns the `env` of a worker. Under `node --watch`, WATCH_REPORT_DEPENDENCIES makes a worker
 * report each import on its `parentPort` (lib/internal/modules/esm/loader.js), which would mix with
 * our own messages.
 *
 * A thread or a child uses the compile cache of this process only if NODE_COMPILE_CACHE is set (see
 * Node's documentation of `module.enableCompileCache`). Without it, loading takes five times as
 * long.
 */
export function getWorkerEnvironment(): NodeJS.ProcessEnv {
  const { WATCH_REPORT_DEPENDENCIES: _, ...env } = process.env;
  const NODE_COMPILE_CACHE = getCompileCacheDir();
  return NODE_COMPILE_CACHE === undefined ? env : { NODE_COMPILE_CACHE, ...env };
}
