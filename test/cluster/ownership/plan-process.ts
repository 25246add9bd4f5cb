// A minimal node that only tracks the ring ownership (the "plan") and votes on changes to it. Its
// Follower keeps the node's copy of the ownership up to date, and its Steward drives ring changes
// from step to step.

import { createIntroduction } from "../../../cluster/ownership/admission.ts";
import { Follower } from "../../../cluster/ownership/follower.ts";
import type { Ownership } from "../../../cluster/ownership/ownership.ts";
import {
  decodeOwnershipMessage,
  encodeOwnershipMessage,
} from "../../../cluster/ownership/ownership-messages.ts";
import { PlanRegister } from "../../../cluster/ownership/plan-register.ts";
import { Steward } from "../../../cluster/ownership/steward.ts";
import type { NodeId, Runtime } from "../../../cluster/runtime.ts";
import type { openStore } from "../../../cluster/simulation/world/stores.ts";

interface PlanProcessOptions {
  /** The initial ownership. Undefined for a node that must fetch the ownership from its seeds. */
  readonly founding: Ownership | undefined;
  readonly seeds: readonly NodeId[];
  readonly openEngine: () => ReturnType<typeof openStore>;
  /** Called whenever the node adopts an ownership. */
  readonly adopted: (ownership: Ownership) => void;
  readonly isUp: (node: NodeId) => boolean;
}

const PLAN = 1;
const REGISTER = 2;

/** The first byte of each datagram is its kind: PLAN (an ownership message) or REGISTER. */
export class PlanProcess {
  readonly follower: Follower;
  steward: Steward | undefined;
  readonly #runtime: Runtime;
  /** Takes the promise of a background task, and reports an error if the promise rejects. */
  readonly #watch: (work: Promise<unknown>) => void;
  readonly #options: PlanProcessOptions;
  #readyAtMs = 0;

  constructor(
    runtime: Runtime,
    watch: (work: Promise<unknown>) => void,
    parts: PlanProcessOptions,
  ) {
    this.#runtime = runtime;
    this.#watch = watch;
    this.#options = parts;
    this.follower = new Follower({
      runtime,
      cluster: "test",
      dir: "/plan",
      introduction: createIntroduction(runtime.nodeId, undefined, []),
      send: (to, body) => {
        this.#send(PLAN, to, encodeOwnershipMessage({ ...body, cluster: "test", founding: 0 }));
      },
      adopt: (ownership) => {
        parts.adopted(ownership);
        const busyMs = runtime.random.split(`ready ${ownership.epoch}`).nextBelow(1500);
        this.#readyAtMs = runtime.clock.nowMs() + busyMs;
      },
      whyBusy: () => this.#getBusyReason(),
      // The node has no data from an earlier membership to move aside.
      letGo: () => true,
      watch,
      onPolled: (from, epoch, why) => this.steward?.onPolled(from, epoch, why),
    });
  }

  async start(): Promise<void> {
    const runtime = this.#runtime;
    const { founding, openEngine, isUp } = this.#options;
    const engine = await openEngine();
    this.follower.start(founding);
    let register: PlanRegister | undefined;
    runtime.network.onDatagram((from, datagram) => {
      const payload = datagram.subarray(1);
      if (datagram[0] === PLAN) this.follower.take(from, decodeOwnershipMessage(payload));
      else register?.receive(from, payload);
      if (this.follower.current !== undefined && register === undefined) startVoting();
    });
    const startVoting = (): void => {
      register = new PlanRegister({
        runtime,
        engine,
        dir: "/register",
        watch: this.#watch,
        current: () => this.follower.current!,
        send: (to, payload) => this.#send(REGISTER, to, payload),
      });
      this.#watch(register.start());
      const liveness = { isUp, onChange: () => {} };
      const whyBusy = (): string | undefined => this.#getBusyReason();
      const parts = { runtime, follower: this.follower, register, liveness, whyBusy };
      this.steward = new Steward({ ...parts, watch: this.#watch });
      this.steward.start();
    };
    if (this.follower.current !== undefined) startVoting();
    // Report that the seeds have epoch 1, so that the follower requests the ownership from them.
    else for (const seed of this.#options.seeds) this.follower.heardOf(seed, 1);
  }

  #getBusyReason(): string | undefined {
    return this.#runtime.clock.nowMs() >= this.#readyAtMs ? undefined : "it has work to do";
  }

  #send(kind: number, to: NodeId, payload: Uint8Array): void {
    if (to === this.#runtime.nodeId) return;
    const datagram = new Uint8Array(payload.length + 1);
    datagram[0] = kind;
    datagram.set(payload, 1);
    this.#runtime.network.send(to, datagram);
  }
}
