// Runs before each test file, and makes the process that the files share cheaper.

import module from "node:module";
import { afterAll } from "vitest";

// The variable is for this process (test/tiers/pool.ts). Its children must use memory as they do
// for users.
delete process.env.GLIBC_TUNABLES;

// Vitest enables source maps, which slow down every stack trace. Stripping types keeps positions.
module.setSourceMapsSupport(false);

// Vitest kills this process, so Node would never save what the next one could reuse.
afterAll(() => module.flushCompileCache());
