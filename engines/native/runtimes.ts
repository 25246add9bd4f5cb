// Allows one copy of a native runtime in a process. Two builds of RocksDB call each other's
// destructors, and two Go runtimes are not supported (golang/go#65050); either would crash.

import { EngineError } from "../errors.ts";

const claims = new Map<string, { readonly library: string; readonly engine: string }>();

/** Call before loading `library`. Throws ENGINE_UNAVAILABLE if another one has that runtime. */
export function claimRuntime(runtime: string, library: string, engine: string): void {
  const claim = claims.getOrInsert(runtime, { library, engine });
  if (claim.library === library) return;
  throw new EngineError(
    "ENGINE_UNAVAILABLE",
    `cannot load engine ${engine}: engine ${claim.engine} has loaded another build of ${runtime} ` +
      "in this process, and two would crash it; use each in a process of its own",
  );
}
