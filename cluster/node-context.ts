// The state that all requests of a node share: its runtime, the current ring, and the network. It
// is on the hot path of every request, so it has only plain fields.

import type { ClockWatch } from "./membership/clock-watch.ts";
import type { Liveness } from "./membership/events.ts";
import type { Ownership } from "./ownership/ownership.ts";
import type { HintStore } from "./replication/hint-store.ts";
import type { RequestTable } from "./replication/request-table.ts";
import type { RetryLedger } from "./replication/retry-ledger.ts";
import type { NodeId, Runtime } from "./runtime.ts";
import { NO_DCS, withDc } from "./wire/bytes.ts";
import type { Message } from "./wire/message.ts";

export interface NodeContextParts {
  readonly runtime: Runtime;
  readonly liveness: Liveness;
  readonly requests: RequestTable;
  readonly hints: HintStore;
  readonly retries: RetryLedger;
  /** Undefined if the node does not compare its clock with those of other nodes. */
  readonly clocks: ClockWatch | undefined;
  /** If false, the node stores no new hints, uses no fallbacks, and is no fallback itself. */
  readonly storesHints: boolean;
  /** Called when another node has sent a request with a different epoch (version of the ring). */
  readonly onOtherEpoch: (node: NodeId, epoch: number) => void;
  /** Sends a message to another node; never called with this node's id. */
  readonly send: (to: NodeId, message: Message) => void;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
}

export class NodeContext implements NodeContextParts {
  readonly runtime: Runtime;
  readonly liveness: Liveness;
  readonly requests: RequestTable;
  readonly hints: HintStore;
  readonly retries: RetryLedger;
  readonly clocks: ClockWatch | undefined;
  readonly storesHints: boolean;
  readonly onOtherEpoch: NodeContextParts["onOtherEpoch"];
  readonly send: NodeContextParts["send"];
  readonly watch: NodeContextParts["watch"];
  /** The epoch of the ring that the node has adopted. */
  epoch = 0;
  /** This node's data centre; if this node is not in the ring, that of the ring's first node. */
  dc = "";
  /** The members that the current ring change has declared permanently lost. */
  gone: readonly NodeId[] = [];
  /** The number of read repairs, by repaired node (activity.ts). */
  readonly readRepairs = new Map<NodeId, number>();
  #dcByNode: ReadonlyMap<NodeId, string> = new Map();

  constructor(ownership: Ownership, parts: NodeContextParts) {
    this.runtime = parts.runtime;
    this.liveness = parts.liveness;
    this.requests = parts.requests;
    this.hints = parts.hints;
    this.retries = parts.retries;
    this.clocks = parts.clocks;
    this.storesHints = parts.storesHints;
    this.onOtherEpoch = parts.onOtherEpoch;
    this.send = parts.send;
    this.watch = parts.watch;
    this.adopt(ownership);
  }

  /** Switches to a newer ring. */
  adopt({ epoch, ring, change }: Ownership): void {
    const nodes = [...(change?.ring.nodes ?? []), ...ring.nodes];
    this.#dcByNode = new Map(nodes.map(({ id, dc }) => [id, dc]));
    this.requests.members = [...this.#dcByNode.keys()];
    this.epoch = epoch;
    this.gone = change?.gone ?? [];
    this.dc = this.#dcByNode.get(this.runtime.nodeId) ?? ring.nodes[0]!.dc;
  }

  /** Counts a read repair of a node, by default of this one. */
  readonly countReadRepair = (node = this.runtime.nodeId): void => {
    this.readRepairs.set(node, (this.readRepairs.get(node) ?? 0) + 1);
  };

  /** Returns the distinct data centres of these nodes, ignoring nodes that are not in the ring. */
  listDataCentres(nodes: readonly NodeId[]): readonly string[] {
    let dcs = NO_DCS;
    for (let i = 0; i < nodes.length; i++) {
      const dc = this.#dcByNode.get(nodes[i]!);
      if (dc !== undefined) dcs = withDc(dcs, dc);
    }
    return dcs;
  }
}
