// The message latencies of a simulated cluster. Each leg of a write and of a read has its own
// distribution, either published or measured. The sampled latencies are recorded, because they are
// the input of the staleness prediction that is reported next to the measured staleness.
//
// The latency between a client and its node is CLIENT_US. All other messages between nodes have the
// latency of a read if they travel in frames, and otherwise the default latency within a rack.

import type { DelayModel } from "../../cluster/simulation/world/network.ts";
import { Kind } from "../../cluster/wire/message.ts";
import { Histogram } from "../../reports/hdr/histogram.ts";
import type { LatencyModel } from "../staleness/latency-model.ts";
import { type Leg, TableLeg } from "../staleness/leg.ts";

/**
 * The legs of the WARS model (Bailis et al., Probabilistically Bounded Staleness): write,
 * acknowledgement, read, and read response.
 */
const LEGS = ["W", "A", "R", "S"] as const;
type LegName = (typeof LEGS)[number];

/** One-way latency between a client and a node. */
const CLIENT_US = 50;

const LEG_BY_MESSAGE_KIND: ReadonlyMap<number | undefined, LegName> = new Map([
  [Kind.coordinate, "W"],
  [Kind.merge, "W"],
  [Kind.coordinateAnswer, "A"],
  [Kind.mergeAnswer, "A"],
  [Kind.read, "R"],
  [Kind.readAnswer, "S"],
]);

/**
 * Quantiles at which the sampled latencies are tabulated. They are denser in the tail, which
 * determines how long a quorum waits.
 */
const QUANTILES = [
  ...Array.from({ length: 99 }, (_, i) => (i + 1) / 100),
  ...[0.995, 0.999, 0.9995, 0.9999],
];

export class MessageLegs {
  /**
   * Time for an acknowledgement to reach the client plus the time for its next request to arrive.
   */
  static readonly clientTripMs = (2 * CLIENT_US) / 1000;
  readonly #model: LatencyModel;
  readonly #isClient: (id: string) => boolean;
  readonly #sampledNs: Readonly<Record<LegName, Histogram>>;

  constructor(model: LatencyModel, isClient: (id: string) => boolean) {
    this.#model = model;
    this.#isClient = isClient;
    const histograms = LEGS.map((name) => [name, new Histogram()] as const);
    this.#sampledNs = Object.fromEntries(histograms) as Record<LegName, Histogram>;
  }

  readonly sampleDelayUs: DelayModel = (from, to, datagram, random) => {
    if (this.#isClient(from) || this.#isClient(to)) return CLIENT_US;
    const name = LEG_BY_MESSAGE_KIND.get(datagram[0]);
    if (name === undefined) return undefined;
    const delayUs = Math.round(1000 * (this.#getLeg(name).drawMs(random) + this.#model.remoteMs));
    this.#sampledNs[name].record(1000 * delayUs);
    return delayUs;
  };

  /**
   * Returns the delay of a message in a frame; all messages of a frame have the same `quantile`.
   * Where writes take longer to reach a replica than reads, the difference is the time of its disk,
   * which a client's write also spends on the coordinator's own replica.
   */
  getFramedDelayUs(from: string, to: string, message: Uint8Array, quantile: number): number {
    const random = { nextDouble: () => quantile };
    const drawUs = (name: LegName) => Math.round(1000 * this.#getLeg(name).drawMs(random));
    if (this.#isClient(to)) return CLIENT_US;
    if (this.#isClient(from))
      return CLIENT_US + (message[0] === Kind.put ? Math.max(0, drawUs("W") - drawUs("R")) : 0);
    const name = LEG_BY_MESSAGE_KIND.get(message[0]);
    const delayUs = drawUs(name ?? "R") + 1000 * this.#model.remoteMs;
    if (name !== undefined) this.#sampledNs[name].record(1000 * delayUs);
    return delayUs;
  }

  /** Returns the latencies sampled so far as a model, or undefined if a leg was never used. */
  toObservedModel(): LatencyModel | undefined {
    const [w, a, r, s] = LEGS.map((name) => toTableLeg(this.#sampledNs[name]));
    if (w === undefined || a === undefined || r === undefined || s === undefined) return undefined;
    return {
      description: "one-way latencies observed in this run",
      write: { out: w, back: a },
      read: { out: r, back: s },
      remoteMs: 0,
      isCoordinatorReplica: true,
    };
  }

  #getLeg(name: LegName): Leg {
    const { write, read } = this.#model;
    switch (name) {
      case "W":
        return write.out;
      case "A":
        return write.back ?? write.out;
      case "R":
        return read.out;
      case "S":
        return read.back ?? read.out;
    }
  }
}

function toTableLeg(sampledNs: Histogram): TableLeg | undefined {
  if (sampledNs.totalCount === 0) return undefined;
  const inner = sampledNs.valuesAtPercentiles(QUANTILES.map((quantile) => 100 * quantile));
  const latenciesMs = [sampledNs.min, ...inner, sampledNs.max].map((ns) => ns / 1e6);
  return new TableLeg([0, ...QUANTILES, 1], latenciesMs);
}
