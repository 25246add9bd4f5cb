// The facts about a driver's row that change what its numbers mean.

import { z } from "zod";
import { isDriverBuilt } from "../../../engines/drivers/catalog.ts";
import { isBuiltInDriver } from "../../../engines/registry.ts";
import { formatBytes } from "../../../reports/format.ts";
import type { Row } from "../../../reports/model/result.ts";
import { getEffectiveOptions, getLibraryFacts } from "../../../reports/model/row/library.ts";
import { addNotes, createNote, type Note } from "../../../reports/model/row/row-notes.ts";
import { parseScanMode } from "../../../workloads/access.ts";
import { findInstalledRecipe } from "../../drivers/build.ts";
import type { Check } from "./check.ts";

const ROW_WARNINGS = [warnOfLibrary, warnOfMemtables, warnOfAssumption, warnOfKeyScans];

export const DRIVER_WARNINGS: Check = {
  after(row, { run, notify }) {
    const ofRow = row.via === "driver" ? ROW_WARNINGS : [];
    const warnings = [
      ...(run.store === undefined ? warnOfOutdatedDriver(run.engine) : []),
      ...ofRow.flatMap((warn) => warn(row)),
    ];
    for (const { text } of warnings) notify(`${run.engine}: ${text}`);
    return addNotes(row, warnings);
  },
};

function warnOfOutdatedDriver(engine: string): Note[] {
  if (!isBuiltInDriver(engine) || !isDriverBuilt(engine) || findInstalledRecipe(engine)) return [];
  const fix = `run \`ringbench drivers build ${engine}\``;
  return [
    createNote("driver", `its driver was built from other sources than this release's; ${fix}`),
  ];
}

function warnOfLibrary(row: Row): Note[] {
  const { hasAssertions, hasHardwareCrc } = getLibraryFacts(row) ?? {};
  const flaws = [hasAssertions && "assertions", hasHardwareCrc === false && "software CRC"];
  const text = flaws.filter(Boolean).join(" and ");
  // Only a named version records its method, and `--from-source` does not apply to it.
  // `make shared_lib` builds a release for this processor (RocksDB's INSTALL.md).
  const fix =
    row.stats.buildMethod === undefined
      ? "`ringbench drivers build rocksdb-native --from-source` builds a faster one"
      : "run `make shared_lib` in RocksDB's sources, and measure rocksdb-native@FOLDER";
  return text === ""
    ? []
    : [createNote("slow-library", `its library is slowed by ${text}; ${fix}`)];
}

const assumptionSchema = z.object({ assumption: z.string() });

/** RocksDB's driver translates some values of old OPTIONS files. */
function warnOfAssumption(row: Row): Note[] {
  const text = assumptionSchema.safeParse(row.stats.recovery).data?.assumption;
  return text === undefined ? [] : [createNote("driver", text)];
}

const keyScansSchema = z.object({ keyScansReadBlobs: z.literal(true) });

/** The C API of older libraries of RocksDB cannot make an iterator skip blobs. */
function warnOfKeyScans({ conditions, stats }: Row): Note[] {
  if (!keyScansSchema.safeParse(stats.recovery).success) return [];
  if (!parseScanMode(conditions?.scanMode?.toString()).keysOnly) return [];
  const problem = "its library has no call for keys only, so the scans also read the blob files";
  return [createNote("driver", `${problem}; use a newer release of RocksDB`)];
}

const recoverySchema = z.object({ blockCacheBytes: z.number() });

/** RocksDB's driver keeps a part of the cache for blocks, however large a user's memtables are. */
function warnOfMemtables(row: Row): Note[] {
  const options = getEffectiveOptions(row) ?? {};
  const blockBytes = recoverySchema.safeParse(row.stats.recovery).data?.blockCacheBytes ?? 0;
  const memtableBytes = Math.min(
    Number(options.write_buffer_size) * Number(options.max_write_buffer_number),
    Number(options.db_write_buffer_size) || Infinity,
  );
  const budgetBytes = memtableBytes + blockBytes;
  if (!(budgetBytes > Number(row.cacheBytes))) return [];
  const [budget, cache] = [budgetBytes, row.cacheBytes].map(formatBytes);
  const text = `its memtables and block cache have ${budget}, not the cache of ${cache}`;
  return [createNote("memory-budget", text, "more-cache")];
}
