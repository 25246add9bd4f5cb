// A private virtual network for servers on this machine. It is used for stores whose servers
// advertise a single address to all peers, so that a proxy cannot be placed between two of them.
// Requires Linux and root.
//
// Each server runs in its own network namespace, with its own address and a veth pair to a bridge,
// which is in a separate namespace. This process reaches the bridge through another veth pair. To
// partition two servers, each is given a wrong MAC address for the other: packets are silently
// dropped, as in a real network, and no connection closes. Clients can still reach both servers.
//
// Invariants:
//  I1. Nothing is left behind, however this process exits: a namespace exists only while a process
//      runs in it, its veth pairs are deleted with it, and the shell that keeps it alive (its
//      "holder") exits when its pipe from this process closes.

import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { ServerPartitions } from "../../../faults/server-partitions.ts";
import { StoreError } from "../../../system/store-error.ts";

/** A prefix in the address range that is reserved for network benchmarks (RFC 2544). */
const NETWORK_PREFIX = "198.19";
const NETWORK_COUNT = 256;
/** The last octet of this process's address. */
const OWN_HOST_OCTET = 254;
const HOLDER_SCRIPT = "echo ready; read -r _";
const PROBE_ARGS = ["--net", "ip", "link", "add", "switch", "type", "bridge"];

/**
 * Returns the reason why network namespaces cannot be used on this machine, with advice, or
 * undefined if they can.
 */
export function findNamespaceProblem(): string | undefined {
  const { error, status } = spawnSync("unshare", PROBE_ARGS, { stdio: "ignore" });
  if (error === undefined && status === 0) return undefined;
  const what =
    "partitioning these servers requires network namespaces, and " +
    "therefore Linux, iproute2 and root";
  return `${what}: pause them instead, or run ringbench as root`;
}

export class ServerNetwork extends ServerPartitions {
  readonly #names: readonly string[];
  readonly #holders: readonly ChildProcess[];
  readonly #networkNumber: number;

  private constructor(names: readonly string[], holders: ChildProcess[], number: number) {
    super();
    this.#names = names;
    this.#holders = holders;
    this.#networkNumber = number;
  }

  /** Rejects with STORE_UNSUPPORTED if network namespaces are not available. */
  static async open(names: readonly string[]): Promise<ServerNetwork> {
    const reason = findNamespaceProblem();
    if (reason !== undefined) throw new StoreError("STORE_UNSUPPORTED", reason);
    const holders = [undefined, ...names].map(() => {
      return spawn("unshare", ["--net", "sh", "-c", HOLDER_SCRIPT], {
        stdio: ["pipe", "pipe", "ignore"],
        detached: true,
      });
    });
    try {
      await Promise.all(holders.map(({ stdout }) => once(stdout!, "data")));
      const number = await connectToBridge(holders[0]!);
      const network = new ServerNetwork(names, holders, number);
      await network.#connectAll();
      return network;
    } catch (error) {
      await stopHolders(holders);
      throw error;
    }
  }

  getHost(name: string): string {
    return `${NETWORK_PREFIX}.${this.#networkNumber}.${this.#getHolderIndex(name)}`;
  }

  /** Wraps `command` so that it runs in the namespace of the named server. */
  wrapCommand(name: string, command: readonly string[]): string[] {
    return [
      "nsenter",
      `--net=${getNamespacePath(this.#holders[this.#getHolderIndex(name)]!)}`,
      ...command,
    ];
  }

  async close(): Promise<void> {
    if (this.#holders[0]!.exitCode !== null) return;
    // The kernel would also delete the link with the namespace, but only after a delay.
    await runIp([`link delete ${formatDeviceName(this.#networkNumber)}`]);
    await stopHolders(this.#holders);
  }

  /** Returns the server's index in `#holders`. It starts at 1, because holder 0 is the bridge's. */
  #getHolderIndex(name: string): number {
    return this.#names.indexOf(name) + 1;
  }

  async #connectAll(): Promise<void> {
    const [bridgeHolder, ...serverHolders] = this.#holders as [ChildProcess, ...ChildProcess[]];
    const vethCommands = serverHolders.map(({ pid }, i) => {
      return [
        `link add s${i + 1} type veth peer name eth0 address ` +
          `${formatMacAddress(i + 1)} netns ${pid}`,
        `link set s${i + 1} master switch up`,
      ];
    });
    const start = ["link add switch type bridge", "link set switch up"];
    await runIp([...start, "link set host master switch up", ...vethCommands.flat()], bridgeHolder);
    const interfaceSetups = this.#names.map((name) => {
      const address = `addr add ${this.getHost(name)}/24 dev eth0`;
      return runIp(
        [address, "link set lo up", "link set eth0 up"],
        this.#holders[this.#getHolderIndex(name)],
      );
    });
    await Promise.all(interfaceSetups);
  }

  protected async applyPartitions(): Promise<void> {
    const updates = this.#names.map((name) => {
      const peers = this.#names.filter((peer) => peer !== name);
      const lines = peers.map((peer) => {
        const macAddress = formatMacAddress(
          this.arePartitioned(name, peer) ? 0 : this.#getHolderIndex(peer),
        );
        return `neigh replace ${this.getHost(peer)} lladdr ${macAddress} nud permanent dev eth0`;
      });
      return runIp(lines, this.#holders[this.#getHolderIndex(name)]);
    });
    await Promise.all(updates);
  }
}

/** Returns the name of this process's end of the veth pair. */
function formatDeviceName(network: number): string {
  return `ringbench${network}`;
}

/** Returns the MAC address of a server. No server has index 0, so frames sent there are dropped. */
function formatMacAddress(index: number): string {
  return `02:00:00:00:00:${index.toString(16).padStart(2, "0")}`;
}

function getNamespacePath({ pid }: Pick<ChildProcess, "pid">): string {
  return `/proc/${pid}/ns/net`;
}

/**
 * Connects this process to the bridge with a veth pair. Resolves to the first unused network
 * number.
 */
async function connectToBridge({ pid }: ChildProcess): Promise<number> {
  for (let number = 0; ; number++) {
    const device = formatDeviceName(number);
    try {
      await runIp([`link add ${device} type veth peer name host netns ${pid}`]);
    } catch (error) {
      // Another run is using this network number.
      if (number < NETWORK_COUNT - 1 && /exists/.test((error as Error).message)) continue;
      throw error;
    }
    const address = `addr add ${NETWORK_PREFIX}.${number}.${OWN_HOST_OCTET}/24 dev ${device}`;
    await runIp([address, `link set ${device} up`]);
    return number;
  }
}

/**
 * Runs a batch of `ip` commands in the holder's namespace, or by default in that of this
 * process.
 */
function runIp(lines: readonly string[], holder?: ChildProcess): Promise<void> {
  const args = [`--net=${getNamespacePath(holder ?? process)}`, "ip", "-batch", "-"];
  return new Promise((resolve, reject) => {
    const child = execFile("nsenter", args, (error, _, stderr) => {
      if (error === null) resolve();
      else
        reject(
          new StoreError(
            "STORE_UNSUPPORTED",
            `cannot set up the network for the servers: ${stderr}`,
          ),
        );
    });
    child.stdin!.end(`${lines.join("\n")}\n`);
  });
}

async function stopHolders(holders: readonly ChildProcess[]): Promise<void> {
  const ends = holders.map(async (holder) => {
    if (holder.exitCode !== null) return;
    const ended = once(holder, "exit");
    holder.stdin!.end();
    await ended;
  });
  await Promise.all(ends);
}
