// A TCP proxy that injects faults: it forwards connections with a delay, or not at all. Other nodes
// connect through it if the proxied node advertises the proxy's address (the node setting
// `advertise`).
//
// Invariants:
// I1. Bytes of one connection and direction arrive in order, whatever the delays. They are lost
//     only if the connection ends during a partition (`isCut`) or is reset.
// I2. Buffers are bounded: a sender that is more than BUFFER_BYTES ahead is not read from.

import net from "node:net";
import type { Clock } from "../../engines/storage/machine.ts";
import type { Timer } from "../measure/time/timer.ts";

const BUFFER_BYTES = 1024 * 1024;
/** Each direction ends separately, after all its data has arrived. */
const HALF_OPEN = { allowHalfOpen: true };

/** Faults that apply to each direction separately; the default is none. */
interface WireFaults {
  /** Delay of every byte in milliseconds. */
  readonly delayMs: number;
  /** Drops all data and new connections without an error, like a pulled cable. */
  readonly isCut: boolean;
}

const NO_FAULTS: WireFaults = { delayMs: 0, isCut: false };

export interface TcpProxyOptions {
  readonly target: { readonly host: string; readonly port: number };
  readonly clock: Clock;
  readonly timer: Timer;
}

export class TcpProxy {
  readonly #options: TcpProxyOptions;
  readonly #server: net.Server;
  readonly #wires = new Set<Wire>();
  readonly #sockets = new Set<net.Socket>();
  faults: WireFaults = NO_FAULTS;

  private constructor(options: TcpProxyOptions) {
    this.#options = options;
    this.#server = net.createServer(HALF_OPEN, (clientSocket) => this.#connect(clientSocket));
  }

  /** Listens on a local port; 0 selects a free one. */
  static async open(options: TcpProxyOptions, port = 0): Promise<TcpProxy> {
    const proxy = new TcpProxy(options);
    await new Promise<void>((resolve, reject) => {
      proxy.#server.once("error", reject);
      proxy.#server.listen(port, "127.0.0.1", resolve);
    });
    return proxy;
  }

  get port(): number {
    return (this.#server.address() as net.AddressInfo).port;
  }

  /** Replaces the faults. Data that is already queued keeps its delay. */
  set(faults: Partial<WireFaults>): void {
    this.faults = { ...NO_FAULTS, ...faults };
    for (const wire of this.#wires) wire.forwardDueData();
  }

  /** Ends all connections with a reset. */
  async close(): Promise<void> {
    for (const socket of this.#sockets) {
      // A socket that is shutting down cannot be reset: it would never close, and would keep this
      // process alive.
      if (socket.writableEnded) socket.destroy();
      else socket.resetAndDestroy();
    }
    await new Promise<void>((resolve) => this.#server.close(() => resolve()));
  }

  #connect(clientSocket: net.Socket): void {
    const { host, port } = this.#options.target;
    const targetSocket = net.connect({ ...HALF_OPEN, host, port });
    for (const [from, to] of [
      [clientSocket, targetSocket],
      [targetSocket, clientSocket],
    ] as const) {
      from.setNoDelay(true);
      this.#sockets.add(from);
      const wire = new Wire(from, to, this.#options, () => this.faults);
      this.#wires.add(wire);
      from.on("error", () => to.destroy());
      from.on("close", () => {
        this.#sockets.delete(from);
        this.#wires.delete(wire);
      });
    }
  }
}

/** One direction of a connection. */
class Wire {
  readonly #from: net.Socket;
  readonly #to: net.Socket;
  readonly #options: TcpProxyOptions;
  readonly #faults: () => WireFaults;
  readonly #queue: { readonly bytes: Buffer; readonly dueNs: number }[] = [];
  #waitingBytes = 0;
  #hasEnded = false;
  #cancelTimer: (() => void) | undefined;

  constructor(
    from: net.Socket,
    to: net.Socket,
    options: TcpProxyOptions,
    faults: () => WireFaults,
  ) {
    this.#from = from;
    this.#to = to;
    this.#options = options;
    this.#faults = faults;
    from.on("data", (bytes: Buffer) => this.#enqueue(bytes));
    from.on("end", () => {
      this.#hasEnded = true;
      this.forwardDueData();
    });
    // After an orderly end, waiting data is still forwarded.
    from.on("close", () => {
      if (!this.#hasEnded) this.#cancelTimer?.();
    });
  }

  #enqueue(bytes: Buffer): void {
    // I1: the queue is forwarded in order, so a chunk never overtakes the previous one.
    const dueNs = this.#options.clock.now() + this.#faults().delayMs * 1e6;
    this.#queue.push({ bytes, dueNs });
    this.#waitingBytes += bytes.length;
    if (this.#waitingBytes > BUFFER_BYTES) this.#from.pause();
    this.forwardDueData();
  }

  /** Forwards the data that is due. */
  forwardDueData(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (this.#faults().isCut) return;
    const { clock, timer } = this.#options;
    const nowNs = clock.now();
    while (this.#queue.length > 0 && this.#queue[0]!.dueNs <= nowNs) {
      const { bytes } = this.#queue.shift()!;
      this.#waitingBytes -= bytes.length;
      this.#to.write(bytes);
    }
    if (this.#waitingBytes <= BUFFER_BYTES) this.#from.resume();
    const next = this.#queue[0];
    if (next !== undefined) {
      this.#cancelTimer = timer.after(next.dueNs - nowNs, () => this.forwardDueData());
    } else if (this.#hasEnded) this.#to.end();
  }
}
