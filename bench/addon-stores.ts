// What the core needs of the add-ons for stores that are not ours: external databases, and rival
// programs. The settings that name such stores are in spec/external-stores.ts.

import type { Capabilities, Durability } from "../engines/engine.ts";
import type { ClusterSettings, Row } from "../reports/model/result.ts";
import { requireHook } from "./addon-hooks.ts";
import type { StoreDestination } from "./agents/protocol.ts";
import type { NonEngineStore, StoreModule } from "./measure/store.ts";
import type { ComparedEngine } from "./methods/choose/questions/experiment.ts";
import type { InstalledEngines } from "./methods/choose/questions/installed.ts";
import type { RunSettings } from "./plan/combinations.ts";
import type { PlannedRival, PlannedRun, PlannedStore, PlannedTrial } from "./plan/planned-run.ts";
import type { Incompatibility } from "./plan/settings-validator.ts";
import type { Session, StoreVersion } from "./run/benchmark.ts";
import type { RunObserver } from "./run/run-observer.ts";
import type { SkippedEngine } from "./spec/engine-list.ts";
import type { StoreAddressFlags } from "./spec/external-stores.ts";
import type { PartSettings } from "./spec/table.ts";
import type { ByCentre } from "./stores/cluster/measured-cluster.ts";
import type { WarningSink } from "./system/usage.ts";

export type ConnectAgent = (
  destination: StoreDestination,
  clients: number,
) => Promise<StoreModule<NonEngineStore>>;

/** Its functions reject with UsageError for wrong flags, and with StoreError for the database. */
export interface Databases {
  /** Validates the address and the consistency levels without contacting a server. */
  checkStore(store: PlannedStore): Promise<void>;
  /** Connects to the running databases of these runs, and reports where the runs will write. */
  probeStores(runs: readonly PlannedRun[], sink: WarningSink): Promise<void>;
  /**
   * Resolves to undefined if the database is unavailable, since a finished experiment can be
   * reported without it.
   *
   * @param store an address, or the name of a database to start
   */
  readVersion(
    store: string,
    durability: Durability,
    dataParent: string,
    session: Session,
  ): Promise<string | undefined>;
  /** Starts or inspects the database of `engines --store`. A dry run does neither. */
  openCompared(
    part: PartSettings,
    dataParent: string,
    session: Session,
  ): Promise<ComparedDatabase | undefined>;
  /** For `choose --store`. The servers that it starts end with the session. */
  openServers(session: Session, dataParent: string, memoryBytes?: number): FindServers;
  /** Removes the records of `choose`. A failure is only a warning. */
  clearServers(
    context: WarningSink & { readonly program: string },
    engines: readonly ComparedEngine[],
  ): Promise<void>;
  /** A dry run must not connect, and assumes three replicas. */
  inspectCassandra(address: string, isDryRun: boolean): Promise<CassandraCluster>;
  /** Returns the fields of `quorum` that follow from the server. */
  describeCassandra(cluster: CassandraCluster): Readonly<Record<string, string>>;
  /** Redirects a run that was planned for a cluster with the same replicas. */
  planOnCassandra(run: PlannedRun, cluster: CassandraCluster): PlannedRun;
}

export interface ComparedDatabase extends StoreVersion {
  /** Its entry in the experiment, with the address of the running server. */
  readonly settings: NonNullable<PartSettings["store"]>[number];
  /** The requested levels for which the server is configured. */
  readonly durability: Durability[];
  /** The reasons why the other levels are skipped. */
  readonly skipped: readonly SkippedEngine[];
  /** The following fields are unknown in a dry run. */
  readonly supports?: Capabilities;
  readonly cluster?: ClusterSettings;
}

export interface ServerRequest {
  readonly servers: readonly StoreAddressFlags[];
  readonly run: { readonly durability: Durability };
}

/** A dry run does not connect, and lists the servers as `unreached`. */
export type FindServers = (
  request: ServerRequest,
) => Promise<InstalledEngines & { readonly unreached: readonly string[] }>;

export interface CassandraCluster {
  readonly address: string;
  /** The replicas that a new keyspace gets in each data centre. */
  readonly replicas: ByCentre;
  readonly version: string;
  readonly durability: Durability;
}

export interface Rivals {
  findRivals(part: PartSettings, label: string): FoundRivals;
  checkRival(run: RunSettings, isRateSearched: boolean): Incompatibility | undefined;
  executeRivalTrial(
    trial: PlannedTrial,
    observer: RunObserver,
    dataParent: string,
  ): AsyncGenerator<Row, void, undefined>;
}

export interface NamedRival {
  /** The name in rows, which no other store of the part has. */
  readonly name: string;
  readonly rival: PlannedRival;
  /** The position of its entry in the setting `rival`. */
  readonly position: number;
}

export interface FoundRivals {
  readonly rivals: readonly NamedRival[];
  readonly skipped: readonly SkippedEngine[];
}

export const loadDatabases = () => requireHook("databases", "`store`");
export const loadRivals = () => requireHook("rivals", "`rival`");

/**
 * Asks each rival for its name and version. Rejects with UsageError for one that does not respond.
 *
 * @param label the name of the setting in messages
 */
export async function listRivals(part: PartSettings, label: string): Promise<FoundRivals> {
  if (part.rival === undefined) return { rivals: [], skipped: [] };
  return (await loadRivals()).findRivals(part, label);
}
