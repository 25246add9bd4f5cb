// A simulated cluster that a test drives with a script, in virtual time.

import type { VoterLists } from "../../../cluster/consensus/electorate.ts";
import type { Registers } from "../../../cluster/consensus/registers.ts";
import type { RegisterAnswer } from "../../../cluster/consensus/request.ts";
import { ClusterError } from "../../../cluster/errors.ts";
import type { NodeId } from "../../../cluster/runtime.ts";
import type { SimulatedMachine } from "../../../cluster/simulation/world/machine.ts";
import { loadEngines } from "../../../cluster/simulation/world/stores.ts";
import { World } from "../../../cluster/simulation/world/world.ts";
import { Random } from "../../../workloads/random.ts";
import {
  decodeOptionalText,
  encodeOptionalText,
  RegisterProcess,
  type RegisterProcessDeps,
} from "./register-process.ts";

const TIMEOUT_MS = 1000;

export interface SmallClusterOptions {
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  /** By default, all nodes vote on every key. */
  readonly getVoters?: (node: NodeId, key: string) => VoterLists;
  /** The name of a bug to inject into the registers. */
  readonly planted?: string;
  /** Whether a replacement disk refills itself by listing its peers' keys. Default: true. */
  readonly hasRecoveryWalk?: boolean;
}

export class SmallCluster {
  readonly world: World;
  readonly #processes = new Map<NodeId, RegisterProcess>();
  #requests = 0;

  private constructor(world: World, processes: Map<NodeId, RegisterProcess>) {
    this.world = world;
    this.#processes = processes;
  }

  /** Runs the script to completion. Rethrows any error of the script, or of a simulated process. */
  static async run(
    options: SmallClusterOptions,
    script: (cluster: SmallCluster) => Promise<void>,
  ): Promise<World> {
    const { seed, nodes, planted, hasRecoveryWalk = true } = options;
    const getVoters = options.getVoters ?? (() => ({ voters: nodes }));
    const engines = ["memory", "hashlog", "lsm"];
    const modules = await loadEngines(
      nodes.map((id, i) => ({ id, engine: engines[(seed + i) % engines.length]! })),
    );
    const processes = new Map<NodeId, RegisterProcess>();
    const world = new World({
      random: new Random(seed),
      nodes,
      faults: [],
      planted,
      boot: (runtime, watch) => {
        const module = modules.get(runtime.nodeId)!;
        // The recovery walk needs one sample key for each list of voters.
        const listed = hasRecoveryWalk ? ["any"] : undefined;
        const voters = Math.min(3, nodes.length);
        const deps: RegisterProcessDeps = { module, getVoters, sampleKeys: listed, voters, watch };
        const process = new RegisterProcess(runtime, deps);
        processes.set(runtime.nodeId, process);
        return process;
      },
    });
    const cluster = new SmallCluster(world, processes);
    let failure: unknown;
    let isDone = false;
    world.scheduler.schedule(50_000, () => {
      script(cluster)
        .catch((error) => (failure = error))
        .finally(() => (isDone = true));
    });
    await world.run(1, 600_000, () => isDone);
    if (!isDone) throw new Error("the script did not finish within ten minutes of virtual time");
    if (failure !== undefined) throw failure;
    if (world.errors.length > 0) throw new Error(world.errors[0]!.message);
    return world;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.world.scheduler.schedule(ms * 1000, resolve));
  }

  getRegisters(node: NodeId): Registers {
    return this.#processes.get(node)!.registers!;
  }

  getMachine(node: NodeId): SimulatedMachine {
    return this.world.machines.get(node)!;
  }

  /**
   * Returns the key's value. If the get fails, returns the error's code and its `fate`, which is
   * "not-done" if the request had no effect, or "unknown" if it may have had one.
   */
  async get(node: NodeId, key: string, timeoutMs = TIMEOUT_MS): Promise<string | null> {
    const answer = this.getRegisters(node).get(encodeOptionalText(key)!, timeoutMs);
    return this.#formatOutcome(answer, ({ value }) => decodeOptionalText(value));
  }

  async put(node: NodeId, key: string, value: string | null): Promise<string | null> {
    const id = { client: 1, number: ++this.#requests };
    const answer = this.getRegisters(node).put(
      encodeOptionalText(key)!,
      encodeOptionalText(value),
      id,
      TIMEOUT_MS,
    );
    return this.#formatOutcome(answer, () => "done");
  }

  /** Waits in virtual time until the condition holds. */
  async waitUntil(
    description: string,
    condition: () => boolean,
    timeoutMs = 20_000,
  ): Promise<void> {
    const endMs = this.world.nowMs + timeoutMs;
    while (!condition()) {
      if (this.world.nowMs > endMs)
        throw new Error(`timed out after ${timeoutMs} ms waiting until ${description}`);
      await this.sleep(20);
    }
  }

  async restart(node: NodeId): Promise<void> {
    this.#processes.delete(node);
    this.getMachine(node).start();
    await this.waitUntil(`${node} is up`, () => this.#processes.get(node)?.registers !== undefined);
  }

  async #formatOutcome(
    answer: Promise<RegisterAnswer>,
    formatResult: (answer: RegisterAnswer) => string | null,
  ): Promise<string | null> {
    try {
      return formatResult(await answer);
    } catch (error) {
      if (error instanceof ClusterError) return `${error.code} ${error.fate}`;
      throw error;
    }
  }
}
