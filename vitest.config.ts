import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";
import { findPlatformProblem } from "./engines/storage/platform.ts";
import { SkipReporter } from "./test/skips/reporter.ts";
import { chooseTempDirVariable } from "./test/support/temp-dir.ts";
import { BOUNDED_POOL } from "./test/tiers/pool.ts";
import { TimedJsonReporter } from "./test/tiers/reporter.ts";
import { SlowFirstSequencer } from "./test/tiers/sequencer.ts";
import { selectFiles } from "./test/tiers/tiers.ts";

// On an unsupported platform, print one error instead of failing thousands of tests.
const unsupported = findPlatformProblem(process.platform);
if (unsupported !== undefined) {
  process.stderr.write(`ringbench: ENGINE_UNAVAILABLE: ${unsupported}\n`);
  process.exit(1);
}

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
// The file to which CI writes the results as JSON, in addition to the console output.
const json = process.env.RINGBENCH_TEST_JSON;

export default defineConfig(({ mode }) => ({
  test: {
    environment: "node",
    // Many tests start the CLI as a child process, and the compile cache speeds up its startup.
    env: {
      NODE_COMPILE_CACHE: path.join(import.meta.dirname, "node_modules", ".node-cache"),
      ...chooseTempDirVariable(process.env),
    },
    globalSetup: [fileURLToPath(new URL("./test/support/run-folder.ts", import.meta.url))],
    setupFiles: [
      fileURLToPath(new URL("./test/support/prepare-process.ts", import.meta.url)),
      fileURLToPath(new URL("./test/support/hide-drivers.ts", import.meta.url)),
    ],
    ...selectFiles(mode, process.argv.slice(2)),
    sequence: { sequencer: SlowFirstSequencer },
    pool: BOUNDED_POOL,
    // Let Node run the sources as it does for users, without Vite's module loader and without the
    // hooks of `vi.mock`, which parse each test file again.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // Set here rather than in package.json, so that `npm test -- --maxWorkers=1` can override it.
    // Use two more workers than there are cores, since many tests wait for processes and disks.
    ...(isNightly ? {} : { maxWorkers: os.availableParallelism() + 2 }),
    // Test files share a process and its compiled modules, so a test must restore any global state
    // that it changes.
    isolate: false,
    // These timeouts exist only to catch hangs. The machine may be small and busy, and a slow test
    // is not a failing one, so only installations and long simulations set a longer one.
    testTimeout: isNightly ? 3_600_000 : 600_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 300_000 } },
    reporters: ["default", new SkipReporter(), ...(json ? [new TimedJsonReporter(json)] : [])],
  },
}));
