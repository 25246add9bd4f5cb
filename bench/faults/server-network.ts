// A network of their own for servers on this machine, for stores whose servers tell each other one
// address for all, so that no proxy can stand between two of them. Linux only, and only for root.
//
// Each server runs in a network namespace with an address of its own and a cable to a switch, which
// has a namespace too. This process reaches them through one more cable. To cut two servers off
// from each other, each gets a wrong hardware address for the other: what it sends is lost on the
// way, as in a real network, and no connection closes. Clients still reach both.
//
// Invariants:
//  I1. Nothing stays behind, however this process ends: a namespace lasts as long as the processes
//  in it, its cables go with it, and the shell that holds it ends when its pipe to us closes.

import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { StoreError } from "../system/store-error.ts";
import { Cuts } from "./cuts.ts";

/** Addresses for benchmarks of networks, which nobody else should use (RFC 2544). */
const NETWORK = "198.19";
const NETWORKS = 256;
/** The last part of our own address. */
const OWN = 254;
const HOLD = "echo ready; read -r _";
const TRIAL = ["--net", "ip", "link", "add", "switch", "type", "bridge"];

/** Why this machine has no such networks, with the cure; undefined if it has. */
export function networkMisfit(): string | undefined {
  const { error, status } = spawnSync("unshare", TRIAL, { stdio: "ignore" });
  if (error === undefined && status === 0) return undefined;
  const what =
    "cutting these servers off takes network namespaces, and so Linux, iproute2 and root";
  return `${what}: pause them instead, or run ringbench as root`;
}

export class ServerNetwork extends Cuts {
  readonly #names: readonly string[];
  readonly #holders: readonly ChildProcess[];
  readonly #number: number;

  private constructor(names: readonly string[], holders: ChildProcess[], number: number) {
    super();
    this.#names = names;
    this.#holders = holders;
    this.#number = number;
  }

  /** Rejects with STORE_UNSUPPORTED where there are no such networks. */
  static async open(names: readonly string[]): Promise<ServerNetwork> {
    const reason = networkMisfit();
    if (reason !== undefined) throw new StoreError("STORE_UNSUPPORTED", reason);
    const holders = [undefined, ...names].map(() => {
      return spawn("unshare", ["--net", "sh", "-c", HOLD], {
        stdio: ["pipe", "pipe", "ignore"],
        detached: true,
      });
    });
    try {
      await Promise.all(holders.map(({ stdout }) => once(stdout!, "data")));
      const number = await connectTo(holders[0]!);
      const network = new ServerNetwork(names, holders, number);
      await network.#connectAll();
      return network;
    } catch (error) {
      await endAll(holders);
      throw error;
    }
  }

  hostOf(name: string): string {
    return `${NETWORK}.${this.#number}.${this.#seatOf(name)}`;
  }

  /** The command that runs another one as this server. */
  commandFor(name: string, command: readonly string[]): string[] {
    return ["nsenter", `--net=${pathOf(this.#holders[this.#seatOf(name)]!)}`, ...command];
  }

  async close(): Promise<void> {
    if (this.#holders[0]!.exitCode !== null) return;
    // The kernel would do it too, a little later.
    await ip([`link delete ${deviceOf(this.#number)}`]);
    await endAll(this.#holders);
  }

  /** The switch has the first holder. */
  #seatOf(name: string): number {
    return this.#names.indexOf(name) + 1;
  }

  async #connectAll(): Promise<void> {
    const [middle, ...others] = this.#holders as [ChildProcess, ...ChildProcess[]];
    const cables = others.map(({ pid }, i) => {
      return [
        `link add s${i + 1} type veth peer name eth0 address ${hardwareOf(i + 1)} netns ${pid}`,
        `link set s${i + 1} master switch up`,
      ];
    });
    const start = ["link add switch type bridge", "link set switch up"];
    await ip([...start, "link set host master switch up", ...cables.flat()], middle);
    const plugs = this.#names.map((name) => {
      const address = `addr add ${this.hostOf(name)}/24 dev eth0`;
      return ip([address, "link set lo up", "link set eth0 up"], this.#holders[this.#seatOf(name)]);
    });
    await Promise.all(plugs);
  }

  protected async setAll(): Promise<void> {
    const each = this.#names.map((name) => {
      const peers = this.#names.filter((peer) => peer !== name);
      const lines = peers.map((peer) => {
        const hardware = hardwareOf(this.areApart(name, peer) ? 0 : this.#seatOf(peer));
        return `neigh replace ${this.hostOf(peer)} lladdr ${hardware} nud permanent dev eth0`;
      });
      return ip(lines, this.#holders[this.#seatOf(name)]);
    });
    await Promise.all(each);
  }
}

/** Our end of the cable. */
function deviceOf(network: number): string {
  return `ringbench${network}`;
}

/** Nobody has number 0. */
function hardwareOf(seat: number): string {
  return `02:00:00:00:00:${seat.toString(16).padStart(2, "0")}`;
}

function pathOf({ pid }: Pick<ChildProcess, "pid">): string {
  return `/proc/${pid}/ns/net`;
}

/** Lays the cable from this process, and resolves to the number of the network, which is free. */
async function connectTo({ pid }: ChildProcess): Promise<number> {
  for (let number = 0; ; number++) {
    const device = deviceOf(number);
    try {
      await ip([`link add ${device} type veth peer name host netns ${pid}`]);
    } catch (error) {
      // Another run has this one.
      if (number < NETWORKS - 1 && /exists/.test((error as Error).message)) continue;
      throw error;
    }
    const address = `addr add ${NETWORK}.${number}.${OWN}/24 dev ${device}`;
    await ip([address, `link set ${device} up`]);
    return number;
  }
}

/** Runs these commands of `ip`, in the namespace of this process or of a holder. */
function ip(lines: readonly string[], holder?: ChildProcess): Promise<void> {
  const words = [`--net=${pathOf(holder ?? process)}`, "ip", "-batch", "-"];
  return new Promise((resolve, reject) => {
    const child = execFile("nsenter", words, (error, _, complaint) => {
      if (error === null) resolve();
      else reject(new StoreError("STORE_UNSUPPORTED", `no network for the servers: ${complaint}`));
    });
    child.stdin!.end(`${lines.join("\n")}\n`);
  });
}

async function endAll(holders: readonly ChildProcess[]): Promise<void> {
  const ends = holders.map(async (holder) => {
    if (holder.exitCode !== null) return;
    const ended = once(holder, "exit");
    holder.stdin!.end();
    await ended;
  });
  await Promise.all(ends);
}
