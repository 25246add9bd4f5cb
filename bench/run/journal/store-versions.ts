// Checks that recorded rows come from the versions of the engines and databases that are installed
// now. The fingerprint of the user's code does not show this, because it covers no built-in engine,
// system library or server.

import { removeAdapterRevision } from "../../../engines/native/package.ts";
import { loadEngine } from "../../../engines/registry.ts";
import type { Row } from "../../../reports/model/result.ts";
import { loadDatabases } from "../../addon-stores.ts";
import { isLocallyOpened } from "../../plan/engine-defaults.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { UsageError } from "../../system/usage.ts";
import { isCalculated } from "../../targets.ts";
import type { Benchmark, Session, StoreVersion } from "../benchmark.ts";
import type { Journal } from "./journal.ts";

/** A recorded row, and the name and present version of its store. */
interface VersionChange extends StoreVersion {
  readonly row: Row;
}

/**
 * Rejects with UsageError if the journal has a row of another version. A revision of our own
 * adapter comes with an upgrade of ringbench, which must open the journal: the engine's rows are
 * discarded instead, unless the experiment was finished with the earlier revision.
 */
export async function checkJournalVersions(
  journal: Journal,
  benchmark: Benchmark<unknown>,
  session: Session,
): Promise<void> {
  const { runs } = benchmark.journal!;
  const recorded = (runs ?? []).flatMap((run) => {
    const rows = journal.find([run.index]) ?? [];
    return rows.filter(({ skipped }) => skipped === undefined).map((row) => ({ run, row }));
  });
  const rows = journal.listRows();
  const changes = await (runs ? listEngineChanges(recorded) : listChangesByName(rows, benchmark));
  const change =
    changes.find(({ row, version }) => {
      return removeAdapterRevision(row.engineVersion) !== removeAdapterRevision(version);
    }) ?? (await findDatabaseChange(recorded, benchmark.dataParent, session));
  const describeFolder = (each: VersionChange) => {
    return `--out ${session.out} contains runs of ${describeChange(each)}`;
  };
  if (change !== undefined) {
    throw new UsageError(`${describeFolder(change)}; use a new directory, or restore that version`);
  }
  const versions = new Set(rows.map(({ engineVersion }) => engineVersion));
  const isKept =
    rows.length === runs?.length && !changes.some(({ version }) => versions.has(version));
  if (!isKept) journal.discard(new Set(changes.map(({ row }) => row)));
  const effect = isKept ? "use a new directory to measure them again" : "they are measured again";
  for (const text of new Set(changes.map(describeFolder))) session.warn(`${text}; ${effect}`);
}

interface RecordedRun {
  readonly run: PlannedRun;
  readonly row: Row;
}

/** Describes the first engine whose version differs from that in its row. */
export async function findEngineChange(
  recorded: readonly RecordedRun[],
): Promise<string | undefined> {
  const [change] = await listEngineChanges(recorded);
  return change && describeChange(change);
}

async function listEngineChanges(recorded: readonly RecordedRun[]): Promise<VersionChange[]> {
  const changes: VersionChange[] = [];
  const measured = recorded.filter(({ row }) => (row.failure ?? row.skipped) === undefined);
  const local = measured.filter(({ run, row }) => {
    return isLocallyOpened(run) && !isCalculated(run) && !hasStandIn(row);
  });
  for (const [name, own] of Map.groupBy(local, ({ run }) => run.engine)) {
    const engine = await loadEngine(name);
    for (const { run, row } of own) {
      const version = engine.version(run.engineSettings);
      if (row.engineVersion !== version) changes.push({ row, name, version });
    }
  }
  return changes;
}

async function findDatabaseChange(
  recorded: readonly RecordedRun[],
  dataParent: string,
  session: Session,
): Promise<VersionChange | undefined> {
  const byStore = Map.groupBy(recorded, ({ run: { store } }) => store?.address ?? store?.start);
  for (const [store, own] of byStore) {
    if (store === undefined) continue;
    const { readVersion } = await loadDatabases();
    const version = await readVersion(store, own[0]!.run.durability, dataParent, session);
    const other = own.find(({ row }) => row.engineVersion !== (version ?? row.engineVersion));
    if (other !== undefined) return { row: other.row, name: other.run.engine, version: version! };
  }
  return undefined;
}

/** A journal with a spec has no planned runs, but each row's name begins with that of its store. */
async function listChangesByName(
  rows: readonly Row[],
  { engines, externalStores = [] }: Benchmark<unknown>,
): Promise<VersionChange[]> {
  if (rows.length === 0) return [];
  const stores = [...externalStores];
  const local = engines.filter(isLocallyOpened);
  for (const [given, runs] of Map.groupBy(local, ({ engine }) => engine)) {
    // An engine that is no longer installed is skipped, together with its rows.
    const engine = await loadEngine(given).catch(() => undefined);
    if (engine === undefined) continue;
    // The rows of a cluster name an engine file by its path.
    for (const version of new Set(runs.map((run) => engine.version(run.engineSettings)))) {
      stores.push({ name: engine.name, version }, { name: given, version });
    }
  }
  const measured = rows.filter((row) => row.skipped === undefined && !hasStandIn(row));
  return measured.flatMap((row) => {
    const labelled = row.store?.label === undefined ? undefined : row.store.engine;
    const named = stores.filter(({ name }) => {
      return name === labelled || `${row.engine} `.startsWith(`${name} `);
    });
    const isChanged = named.every(({ version }) => version !== row.engineVersion);
    return named.length > 0 && isChanged ? { ...named[0]!, row } : [];
  });
}

/** Such a row has the version of the engine that was simulated instead of its own. */
function hasStandIn({ cluster }: Row): boolean {
  return cluster?.costProfile?.simulatedAs !== undefined;
}

function describeChange({ row, name, version }: VersionChange): string {
  return `version ${row.engineVersion} of ${name}, which now reports ${version}`;
}
