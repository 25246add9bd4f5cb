// Goal: the fault suite finds bugs that real engines have had. Each bug is planted in one of the
// built-in engines.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { FAULT_SUITE_LIMITS } from "../../../bench/fault-suite/engine-child.ts";
import { runFaultSuiteOnEngine } from "../../../bench/fault-suite/suite.ts";
import type { Durability } from "../../../engines/engine.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { countIncorrectOutcomes } from "../../../reports/model/commands/fault-result.ts";
import type { FaultName } from "../../../reports/model/fault-kinds.ts";
import { type PlantedBug, writeEngineWithBug } from "../../support/planted-engine.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-planted-"));
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));

/** The number of cases to run per bug. Every bug is first found by a case below this number. */
const CASES = 80;

interface Planted extends PlantedBug {
  /** Describes the bug. To plant it, the source text `from` in `file` is replaced with `to`. */
  readonly what: string;
  readonly engine: "hashlog" | "lsm";
  readonly fault: FaultName;
  readonly durability: Durability;
  /** Whether the bug is tested in regular runs too, and not only in the nightly run. */
  readonly runsAlways?: boolean;
}

const LOG = "storage/log/log-writer.ts";
const TRUNCATE_TORN_TAIL_SOURCE =
  "if (last !== undefined) truncateLog(last.memtable.log.file, last.endOffset);";
const CLOSE_FILES_SOURCE = "\n    } finally {\n      await this.closeFiles()";
const VERIFY_CHECKSUM_SOURCE =
  "checksumWords(buffer.words, word + 1, (length >>> 2) - 1, seed) === buffer.words[word]! &&";

const BUGS: readonly Planted[] = [
  {
    what: "an acknowledgement before the sync",
    fault: "power loss",
    runsAlways: true,
    engine: "lsm",
    durability: "group",
    file: LOG,
    from: "await file.sync();",
    to: "await undefined;",
  },
  {
    what: "a directory that is not synced",
    engine: "hashlog",
    fault: "power loss",
    durability: "group",
    file: "storage/folder.ts",
    from: "    fileSystem.syncDirSync(dir);",
    to: "",
  },
  {
    what: "a checksum that is skipped",
    engine: "lsm",
    fault: "changed byte",
    runsAlways: true,
    durability: "os",
    file: "storage/record.ts",
    from: VERIFY_CHECKSUM_SOURCE,
    to: "",
  },
  {
    what: "a tombstone that is dropped too early",
    engine: "lsm",
    fault: "power loss",
    durability: "os",
    file: "lsm/compaction/compaction.ts",
    from: "if (!isKept) continue;",
    to: "if (!isKept || !image.isPut(offset)) continue;",
  },
  {
    what: "a manifest that is not swapped atomically",
    engine: "hashlog",
    fault: "crash point",
    durability: "os",
    file: "storage/folder.ts",
    from: "fileSystem.renameSync(temporary, target);",
    to: "fileSystem.removeSync(target); fileSystem.renameSync(temporary, target);",
  },
  {
    what: "a failed sync that is retried",
    engine: "lsm",
    fault: "failing disk",
    durability: "group",
    file: LOG,
    from: "await file.sync();",
    to: "await file.sync().catch(() => file.sync());",
  },
  {
    what: "a log that is removed before its table is synced",
    engine: "lsm",
    fault: "power loss",
    durability: "os",
    file: "lsm/compaction/background.ts",
    from: "file.syncSync();",
    to: "",
  },
  {
    what: "a partially visible batch",
    engine: "lsm",
    fault: "crash point",
    durability: "os",
    file: LOG,
    runsAlways: true,
    from: "i + 1 < batch.count ? FLAG_BATCH_CONTINUES : 0,",
    to: "0 * FLAG_BATCH_CONTINUES,",
  },
  {
    what: "appending after a torn log tail",
    engine: "lsm",
    fault: "crash point",
    durability: "os",
    file: "lsm/recovery.ts",
    from: TRUNCATE_TORN_TAIL_SOURCE,
    to: "",
  },
  {
    what: "a hint file that is trusted without its checksum",
    engine: "hashlog",
    fault: "changed byte",
    durability: "os",
    file: "hashlog/hint.ts",
    from: "if (view.getUint32(at + 4, true) !== checksum) return false;",
    to: "",
  },
  {
    what: "sequence numbers that are used twice",
    engine: "hashlog",
    fault: "power loss",
    durability: "os",
    file: "hashlog/recovery.ts",
    from: "sequence: recovery.sequence,",
    to: "sequence: recovery.sequence >> 1,",
  },
  {
    what: "a key that cannot be read",
    engine: "hashlog",
    fault: "crash point",
    durability: "os",
    file: "hashlog/hashlog.ts",
    from: "return this.#reader.readValue(id, a, b, c);",
    to: 'if (id === 6) throw new Error("EIO"); return this.#reader.readValue(id, a, b, c);',
  },
  {
    what: "a close that swallows a failed sync",
    engine: "hashlog",
    fault: "failing disk",
    durability: "os",
    file: "storage/log/logged-engine.ts",
    from: `      throw error;${CLOSE_FILES_SOURCE}`,
    to: CLOSE_FILES_SOURCE,
  },
];

const selectedBugs = BUGS.filter(({ runsAlways }) => isNightly || runsAlways);

test.each(selectedBugs)("finds $what, with $fault on $engine", async ({ what, engine, ...bug }) => {
  const { fault, durability } = bug;
  const module = await loadEngine(engine);
  const specifier = writeEngineWithBug(root, engine, what.replaceAll(" ", "-"), bug);
  const runFault = async (engineSpecifier: string) => {
    const [row] = await runFaultSuiteOnEngine(
      { name: module.name, specifier: engineSpecifier, module, settings: {} },
      {
        durability,
        seed: 1,
        faults: [fault],
        secondsPerFault: 1e6,
        casesMax: CASES,
        dir: root,
        limits: { ...FAULT_SUITE_LIMITS, hangMs: 600_000 },
        clock: systemClock,
        signal: new AbortController().signal,
        formatReproCommand: (_engine, _fault, n) => `${n}`,
        onRow: () => {},
      },
    );
    return row!;
  };
  expect(countIncorrectOutcomes(await runFault(engine))).toBe(0);
  expect((await runFault(specifier)).violations).toBeGreaterThan(0);
});
