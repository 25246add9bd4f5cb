// The run target for an external database such as Redis or PostgreSQL: either one that is already
// running, or local servers that are started for the run and can have faults injected.

import { completeOptions } from "../../../engines/options.ts";
import { redactPasswords } from "../../../reports/redaction/commands.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import { makeWorkload } from "../../measure/shared-workload.ts";
import type { StoreClient } from "../../measure/store-client.ts";
import {
  checkWorkloadRequirements,
  getStoreFeatures,
  getWorkloadRequirements,
} from "../../measure/workload-requirements.ts";
import type { PlannedRun, PlannedStore } from "../../plan/planned-run.ts";
import type { LocalStore } from "../../spec/store-addresses.ts";
import { StalenessOracle } from "../../staleness/oracle.ts";
import { checkRegisterHistory } from "../../staleness/registers.ts";
import { loadTraceReaders } from "../../system/input/run-trace.ts";
import type { WarningSink } from "../../system/usage.ts";
import { startLoadSources } from "../../targets/load-sources.ts";
import {
  keepStoreOpen,
  type RunTarget,
  type RunTargetOptions,
  rejectAllFaults,
  toSharedWorkload,
} from "../../targets/run-target.ts";
import { createSpaceName, removeTemporarySpace } from "../../targets/temporary-space.ts";
import { createServedModule } from "./measured-store.ts";
import { claimSpace, type ServedStore, type StoreUse } from "./served-store.ts";
import { ServerFaults } from "./server-faults.ts";
import { LOCAL_KINDS, normaliseServerCounts } from "./start-local.ts";
import { describeWriteLocation } from "./store-address.ts";
import { connectStore, parseStoreAddress, resolveLevels } from "./store-kinds.ts";

/**
 * Creates the target. Of the connected store, `promise` is its consistency guarantee, `keepsWrites`
 * means that it never loses an acknowledged write, and `findsPrimaries` that its clients discover
 * a new primary on their own. `isHurt` allows connecting while too few replicas are up.
 */
export async function createStoreTarget(parts: RunTargetOptions): Promise<RunTarget> {
  const { run, clock, timer, dataDir } = parts;
  const store = run.store!;
  const isPreloaded = parts.kept?.changes !== undefined;
  const servers =
    store.start === undefined ? undefined : await startLocalServers(parts, store.start);
  const exited = servers?.watchExits();
  try {
    const getAddress = () => servers?.address ?? store.address!;
    const connectOptions = await createConnectOptions(run, getAddress());
    const opened = await connectAndClaim(getAddress, connectOptions, !isPreloaded);
    const current = new CurrentStore(opened, () => {
      return connectStore(getAddress(), { ...connectOptions, isHurt: true });
    });
    const { clients: _, ...shared } = connectOptions;
    const { measure, end } = await startLoadSources(parts, {
      store: { ...shared, address: getAddress(), isLoaded: true },
    });
    const isChecked = measure === undefined && allowsStalenessCheck(run);
    const oracle = isChecked ? new StalenessOracle(clock, false) : undefined;
    const module = createServedModule(run.engine, opened, connectOptions, {
      clients: current.clients,
      ...(oracle && { oracle }),
    });
    const onPromoted = async () => {
      if (opened.findsPrimaries !== true) await current.reconnect();
    };
    const { keepsWrites } = opened;
    const promise = { name: opened.promise, check: checkRegisterHistory };
    const faults = servers && new ServerFaults(servers, timer, onPromoted);
    const recover = async () => {
      await faults!.recover();
      await current.reconnect();
    };
    // Servers that were started for this run need no cleanup: their data is removed with them.
    const isTemporary = servers === undefined && store.space === undefined;
    return {
      clock,
      timer,
      isPreloaded,
      beginsEmpty: !isPreloaded && (store.space === undefined || run.isAged === true),
      temporarySpace: isTemporary ? connectOptions.space : undefined,
      module: {
        ...module,
        notes: [...(module.notes ?? []), ...describeDurabilityMismatch(run, opened)],
      },
      checked: oracle && { client: current.clients[0]!, oracle, promise, keepsWrites },
      ...(measure && { measure }),
      durability: opened.durability,
      ...keepStoreOpen(await module.open(completeOptions({ dir: dataDir.path }))),
      close: async () => {
        await end();
        await faults?.end();
        if (isTemporary)
          await removeTemporarySpace(connectOptions.space, () => current.clear(), parts.warn);
        await current.close();
        await servers?.close();
      },
      exited,
      injectFaults:
        faults === undefined ? rejectAllFaults(run) : (planned) => faults.begin(planned),
      ...(faults === undefined ? {} : { recover }),
    };
  } catch (error) {
    await servers?.close();
    throw exited?.reason ?? error;
  }
}

/**
 * Connects to the store and claims the run's namespace (`space`) in it. Disconnects if the claim
 * fails.
 */
async function connectAndClaim(
  getAddress: () => string,
  options: StoreUse,
  isNew: boolean,
): Promise<ServedStore> {
  const opened = await connectStore(getAddress(), options);
  try {
    const endpoint = redactPasswords(getAddress());
    await claimSpace(opened, { ...options, endpoint, isNew });
  } catch (error) {
    await opened.close();
    throw error;
  }
  return opened;
}

/** Reads are not checked if the run turns the check off (`isJudged`), or if its records expire. */
function allowsStalenessCheck(run: PlannedRun): boolean {
  return run.isJudged !== false && getWorkloadRequirements(run.workload).expireSeconds === 0;
}

export async function probeStores(runs: readonly PlannedRun[], sink: WarningSink): Promise<void> {
  const addresses = new Set<string>();
  const tried = new Set<string>();
  for (const run of runs) {
    const address = run.store?.address;
    if (address === undefined) continue;
    const connectOptions = { ...(await createConnectOptions(run, address)), clients: 1 };
    const { read, write, scans } = connectOptions;
    const { workload } = run;
    const key = JSON.stringify([address, read, write, scans, getWorkloadRequirements(workload)]);
    if (tried.has(key)) continue;
    tried.add(key);
    const store = await connectStore(address, connectOptions);
    try {
      checkWorkloadRequirements(workload, getStoreFeatures(store.clients[0]!));
    } finally {
      await store.close();
    }
    addresses.add(redactPasswords(address));
  }
  for (const location of addresses) sink.warn(describeWriteLocation(location, "run-..."));
}

/** Removes a space over a new connection. Rejects with StoreError. */
export async function clearStoreSpace(store: PlannedStore, space: string): Promise<void> {
  const connected = await connectStore(store.address!, { space }, store);
  await connected.clear().finally(() => connected.close());
}

function startLocalServers({ run, clock, timer, dataDir }: RunTargetOptions, kind: LocalStore) {
  const hasPartitions = run.faults.some((fault) => fault.kind === "partition");
  const { start } = LOCAL_KINDS[kind];
  const counts = normaliseServerCounts(kind, run.store!);
  const { durability, memoryBytes } = run;
  const serverOptions = { ...counts, canCut: hasPartitions, durability, memoryBytes };
  dataDir.allowTraversal();
  return start(dataDir.emptyDir("servers"), serverOptions, { clock, timer });
}

/** Returns a note if the server's configured durability differs from the requested one. */
function describeDurabilityMismatch(
  { durability: requested }: PlannedRun,
  { durability }: ServedStore,
): string[] {
  if (durability === requested) return [];
  return [
    `the server is configured for durability ${durability}, but ` +
      `the experiment requests ${requested}`,
  ];
}

/**
 * Rejects with STORE_ADDRESS for an invalid address, and with STORE_LEVEL for an unknown
 * consistency level.
 */
async function createConnectOptions(run: PlannedRun, address: string): Promise<StoreUse> {
  await loadTraceReaders([run.workload]);
  const { kinds } = makeWorkload(toSharedWorkload(run));
  const levels = resolveLevels((await parseStoreAddress(address)).kind, run.store!);
  const scans = kinds.includes(OperationKind.scan);
  return { space: run.store!.space ?? createSpaceName(), ...levels, clients: run.clients, scans };
}

export async function checkStore(store: PlannedStore): Promise<void> {
  const { kind } = await parseStoreAddress(store.address ?? `${store.start}://127.0.0.1`);
  resolveLevels(kind, store);
}

/**
 * The current connection to the store. It is replaced after a failover, when another server handles
 * the requests.
 */
class CurrentStore {
  readonly clients: readonly StoreClient[];
  readonly #open: () => Promise<ServedStore>;
  #store: ServedStore;

  constructor(store: ServedStore, open: () => Promise<ServedStore>) {
    this.#store = store;
    this.#open = open;
    this.clients = store.clients.map((_, i) =>
      createForwardingClient(() => this.#store.clients[i]!),
    );
  }

  async reconnect(): Promise<void> {
    const before = this.#store;
    this.#store = await this.#open();
    await before.close();
  }

  clear(): Promise<void> {
    return this.#store.clear();
  }

  close(): Promise<void> {
    return this.#store.close();
  }
}

function createForwardingClient(getClient: () => StoreClient): StoreClient {
  const { wantsContext, expires = false, compareAndSet } = getClient();
  return {
    wantsContext,
    expires,
    get: (key) => getClient().get(key),
    getFromAll: (key) => getClient().getFromAll(key),
    put: (...args) => getClient().put(...args),
    ...(compareAndSet && { compareAndSet: (...args) => getClient().compareAndSet!(...args) }),
    delete: (key, context) => getClient().delete(key, context),
    scan: (from, limit) => getClient().scan(from, limit),
    codeOf: (error) => getClient().codeOf(error),
    isFatal: (code) => getClient().isFatal(code),
  };
}
