// Builds each driver with the oldest release of its range that can be built, from the registries.

import { expect, test, vi } from "vitest";
import type { ConformDocument } from "../../../reports/model/commands/conform.ts";
import { newDir } from "../../bench/cli/new-dir.ts";
import { cli } from "../../bench/cli/run-cli.ts";

const RELEASES = [
  ["rocksdb-native@9.0.0", "9.0.0"],
  ["lmdb-native@0.2.0", "lmdb-master-sys 0.2.0"],
  ["sqlite-native@3.46.0", "SQLite 3.46.0"],
  ["pebble@2.1.0", "2.1.0 (public API)"],
  ["badger@4.5.0", "4.5.0"],
  ["bbolt@1.3.10", "1.3.10"],
  ["fjall@3.1.0", "3.1.0"],
  ["redb@4.0.0", "4.0.0"],
] as const;

test.skipIf(process.env.RINGBENCH_NIGHTLY !== "1").for(RELEASES)(
  "%s is built, and keeps the contract of batches and scans (nightly)",
  { timeout: 1_200_000 },
  async ([engine, version]) => {
    vi.stubEnv("RINGBENCH_DRIVERS", newDir());
    for (const filter of ["batches:", "scans:"]) {
      const flags = ["--no-bench", "--json", "--filter", filter, "--dir", newDir()];
      const { exit, out, err } = await cli("conform", engine, ...flags);
      expect(exit, err).toBe(0);
      expect((JSON.parse(out) as ConformDocument).version).toContain(version);
    }
  },
);
