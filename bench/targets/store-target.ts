// The run target for an external database such as Redis or PostgreSQL: either one that is already
// running, or local servers that are started for the run and can have faults injected.

import { completeOptions } from "../../engines/options.ts";
import { knownNames, quoted } from "../../workloads/nearest.ts";
import { OperationKind } from "../../workloads/workload.ts";
import { makeWorkload } from "../measure/shared-workload.ts";
import type { Found, FoundRange, StoreClient } from "../measure/store-client.ts";
import { abilitiesOf, refuseLacking, wishesOf } from "../measure/wishes.ts";
import type { PlannedRun, PlannedStore } from "../plan/planned-run.ts";
import { StalenessOracle } from "../staleness/oracle.ts";
import { judgeRegisters } from "../staleness/registers.ts";
import { servedModule } from "../stores/served/measured-store.ts";
import {
  enterSpace,
  newSpace,
  type ServedStore,
  type StoreUse,
} from "../stores/served/served-store.ts";
import { countsOf, LOCAL_KINDS, type LocalStore } from "../stores/served/start-local.ts";
import { parseStoreAddress } from "../stores/served/store-kinds.ts";
import { StoreError } from "../system/store-error.ts";
import { withoutPasswords } from "../system/without-passwords.ts";
import { startLoadSources } from "./load-sources.ts";
import {
  type RunTarget,
  type RunTargetParts,
  refusingFaults,
  sharedWorkloadOf,
  stayingOpen,
} from "./run-target.ts";
import { ServerFaults } from "./server-faults.ts";

export async function storeTarget(parts: RunTargetParts): Promise<RunTarget> {
  const { run, clock, timer, dataDir } = parts;
  const store = run.store!;
  const isLeft = parts.kept?.changes !== undefined;
  const servers = store.start === undefined ? undefined : await startServersOf(parts, store.start);
  try {
    const addressNow = () => servers?.address ?? store.address!;
    const use = await useOf(run, addressNow());
    const opened = await connect(addressNow(), use);
    try {
      const place = withoutPasswords(addressNow());
      await enterSpace(opened, { ...use, place, isNew: !isLeft });
    } catch (error) {
      await opened.close();
      throw error;
    }
    const now = new CurrentStore(opened, () => {
      return connect(addressNow(), { ...use, isHurt: true });
    });
    const { clients: _, ...shared } = use;
    const { measure, end } = await startLoadSources(parts, {
      store: { ...shared, address: addressNow(), isLoaded: true },
    });
    const isJudged =
      run.isJudged !== false && measure === undefined && wishesOf(run.workload).expireSeconds === 0;
    const oracle = isJudged ? new StalenessOracle(clock, false) : undefined;
    const module = servedModule(run.engine, opened, use, {
      clients: now.clients,
      ...(oracle && { oracle }),
    });
    const onPromoted = async () => {
      if (opened.findsPrimaries !== true) await now.follow();
    };
    const { keepsWrites } = opened;
    const promise = { name: opened.promise, judge: judgeRegisters };
    const faults = servers && new ServerFaults(servers, timer, onPromoted);
    const recovered = async () => {
      await faults!.recover();
      await now.follow();
    };
    return {
      clock,
      timer,
      isLeft,
      module: { ...module, notes: [...(module.notes ?? []), ...otherLevel(run, opened)] },
      judged: oracle && { client: now.clients[0]!, oracle, promise, keepsWrites },
      ...(measure && { measure }),
      durability: opened.durability,
      ...stayingOpen(await module.open(completeOptions({ dir: dataDir.path }))),
      close: async () => {
        await end();
        await faults?.end();
        // Servers that were started for this run need no cleanup: their data is removed with them.
        if (servers === undefined && store.space === undefined) {
          await now.clear().catch((error) => parts.warn(left(use, error)));
        }
        await now.close();
        await servers?.close();
      },
      checkMemory: () => {
        const why = servers?.whyKilled();
        if (why !== undefined) throw new StoreError("STORE_PROGRAM", why);
      },
      injectFaults: faults === undefined ? refusingFaults(run) : (all) => faults.begin(all),
      ...(faults === undefined ? {} : { recovered }),
    };
  } catch (error) {
    await servers?.close();
    throw error;
  }
}

/**
 * Test-connects to the already running stores that these runs use, and resolves to their addresses
 * without passwords. Rejects with StoreError if a store cannot be measured.
 */
export async function tryStores(runs: readonly PlannedRun[]): Promise<string[]> {
  const places = new Set<string>();
  const tried = new Set<string>();
  for (const run of runs) {
    const address = run.store?.address;
    if (address === undefined) continue;
    const use = { ...(await useOf(run, address)), clients: 1 };
    const { workload } = run;
    const how = JSON.stringify([address, use.read, use.write, use.scans, wishesOf(workload)]);
    if (tried.has(how)) continue;
    tried.add(how);
    const store = await connect(address, use);
    try {
      refuseLacking(workload, abilitiesOf(store.clients[0]!));
    } finally {
      await store.close();
    }
    places.add(withoutPasswords(address));
  }
  return [...places];
}

/**
 * Formats the warning for records that could not be removed. The store may have crashed, so this
 * does not invalidate the results.
 */
function left({ space }: StoreUse, { message }: Error): string {
  const cure = `run \`ringbench stores clear --space ${space} --store ADDRESS\` to remove them`;
  return `the records of ringbench:${space} are still in the store: ${cure} (${message})`;
}

function startServersOf({ run, clock, timer, dataDir }: RunTargetParts, kind: LocalStore) {
  const canCut = run.faults.some((fault) => fault.kind === "partition");
  const { start } = LOCAL_KINDS[kind];
  const counts = countsOf(kind, run.store!);
  const { durability, memoryBytes } = run;
  const shape = { ...counts, canCut, durability, memoryBytes };
  dataDir.letThrough();
  return start(dataDir.emptyDir("servers"), shape, { clock, timer });
}

/** Returns a note if the server's configured durability differs from the requested one. */
function otherLevel({ durability: asked }: PlannedRun, { durability }: ServedStore): string[] {
  if (durability === asked) return [];
  return [
    `the server is configured for durability ${durability}, but the experiment requests ${asked}`,
  ];
}

/**
 * Rejects with STORE_ADDRESS for an invalid address, and with STORE_LEVEL for an unknown
 * consistency level.
 */
async function useOf(run: PlannedRun, address: string): Promise<StoreUse> {
  const { kinds } = makeWorkload(sharedWorkloadOf(run));
  const levels = await levelsOf(run.store!, address);
  const scans = kinds.includes(OperationKind.scan);
  return { space: run.store!.space ?? newSpace(), ...levels, clients: run.clients, scans };
}

/**
 * Validates the address and consistency levels without contacting a server. Rejects with the same
 * errors as a run would.
 */
export async function checkStore(store: PlannedStore): Promise<void> {
  await levelsOf(store, store.address ?? `${store.start}://127.0.0.1`);
}

async function levelsOf({ reads, writes }: PlannedStore, address: string) {
  const { kind } = await parseStoreAddress(address);
  return {
    read: levelOf("reads", reads, kind.reads),
    write: levelOf("writes", writes, kind.writes),
  };
}

function levelOf(what: string, given: string | undefined, known: readonly string[]): string {
  if (given === undefined) return known[0]!;
  if (known.includes(given)) return given;
  const text =
    `unknown consistency level ${quoted(given)} for ${what} on this store; ` +
    `${knownNames(given, known)}`;
  throw new StoreError("STORE_LEVEL", text);
}

async function connect(address: string, use: StoreUse): Promise<ServedStore> {
  const { kind, url } = await parseStoreAddress(address);
  return kind.connect(url, use);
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
    this.clients = store.clients.map((_, i) => new MovingClient(() => this.#store.clients[i]!));
  }

  async follow(): Promise<void> {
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

class MovingClient implements StoreClient {
  readonly wantsContext: boolean;
  readonly expires: boolean;
  readonly compareAndSet?: NonNullable<StoreClient["compareAndSet"]>;
  readonly #now: () => StoreClient;

  constructor(now: () => StoreClient) {
    this.#now = now;
    const { wantsContext, expires = false, compareAndSet } = now();
    this.wantsContext = wantsContext;
    this.expires = expires;
    if (compareAndSet === undefined) return;
    this.compareAndSet = (...asked) => this.#now().compareAndSet!(...asked);
  }

  get(key: Uint8Array): Promise<Found> {
    return this.#now().get(key);
  }

  getFromAll(key: Uint8Array): Promise<Found> {
    return this.#now().getFromAll(key);
  }

  put(...asked: Parameters<StoreClient["put"]>): Promise<Found> {
    return this.#now().put(...asked);
  }

  delete(key: Uint8Array, context?: Uint8Array): Promise<Found> {
    return this.#now().delete(key, context);
  }

  scan(from: Uint8Array, limit: number): Promise<FoundRange> {
    return this.#now().scan(from, limit);
  }

  codeOf(error: unknown): string | undefined {
    return this.#now().codeOf(error);
  }

  isFatal(code: string): boolean {
    return this.#now().isFatal(code);
  }
}
