import os from "node:os";
import path from "node:path";
import { defineConfig } from "vitest/config";
import { findPlatformProblem } from "./engines/storage/platform.ts";
import { SkipReporter } from "./test/skips/reporter.ts";
import { tempDirVariable } from "./test/support/temp-dir.ts";
import { TimedJsonReporter } from "./test/tiers/reporter.ts";
import { SlowFirstSequencer } from "./test/tiers/sequencer.ts";
import { selectFiles } from "./test/tiers/tiers.ts";

// One line says more than thousands of failed tests.
const unsupported = findPlatformProblem(process.platform);
if (unsupported !== undefined) {
  process.stderr.write(`ringbench: ENGINE_UNAVAILABLE: ${unsupported}\n`);
  process.exit(1);
}

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
// Where CI wants the results as JSON, beside what is printed.
const json = process.env.RINGBENCH_TEST_JSON;

export default defineConfig(({ mode }) => ({
  test: {
    environment: "node",
    // Many tests start the command line as a process: compiled once, it starts faster.
    env: {
      NODE_COMPILE_CACHE: path.join(import.meta.dirname, "node_modules", ".node-cache"),
      ...tempDirVariable(process.env),
    },
    ...selectFiles(mode, process.argv.slice(2)),
    sequence: { sequencer: SlowFirstSequencer },
    pool: "forks",
    // Node runs the sources as it does for users, without another module loader in between.
    experimental: { viteModuleRunner: false },
    // Here and not in package.json, so that `npm test -- --maxWorkers=1` can say otherwise.
    // One more than there are cores, since many tests wait for processes and disks.
    ...(isNightly ? {} : { maxWorkers: os.availableParallelism() + 1 }),
    // Files share a process and its compiled modules: what a test changes for all it puts back.
    isolate: false,
    // Only for tests that hang: the machine may be small and busy, and a slow test is not a wrong
    // one. So no test has a limit of its own.
    testTimeout: isNightly ? 3_600_000 : 600_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 300_000 } },
    reporters: ["default", new SkipReporter(), ...(json ? [new TimedJsonReporter(json)] : [])],
  },
}));
