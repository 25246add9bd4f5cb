// The engine module of the model engine, with or without a planted bug. Child processes of the
// conformance suite load this file.

import {
  DURABILITIES,
  type EngineModule,
  KEY_BYTES_MAX,
  VALUE_BYTES_MIN_SUPPORTED,
} from "../../../engines/engine.ts";
import { FollowingReader } from "../../../engines/threads/following-reader.ts";
import type { Bug } from "./bugs.ts";
import { ModelEngine } from "./model-engine.ts";
import { ModelReader } from "./model-reader.ts";

/** Returns the module of the variant with the given bug; "none" is the correct engine. */
export function createModelModule(bug: Bug): EngineModule {
  const module: EngineModule = {
    name: "model",
    description: "a sorted array and a log with one record per write",
    version: () => "1",
    supports: {
      durability: DURABILITIES,
      scan: true,
      snapshot: true,
      scanIsolation: true,
      atomicBatch: true,
      synchronous: true,
      verify: true,
      checkpoint: true,
      compact: true,
      verifiesReads: true,
      persistent: true,
      threads: "readers",
      minKeyBytes: 0,
      maxKeyBytes: KEY_BYTES_MAX,
      maxValueBytes: VALUE_BYTES_MIN_SUPPORTED,
    },
    open: async (options) => new ModelEngine(module, options, bug),
    attach: (handle) => {
      return FollowingReader.attach(handle, (owner) => new ModelReader(handle, owner, bug));
    },
  };
  return module;
}

/** The module for child processes, which select the bug through an environment variable. */
export const engine = createModelModule((process.env.RINGBENCH_TEST_BUG ?? "none") as Bug);
