// Simulates one machine per node with network namespaces. Each namespace has its own address and a
// link to a shared bridge, which a test can take down.

import { type ChildProcess, execFileSync, spawn } from "node:child_process";

const NETWORK = "10.213.77";
/** The last octet of this process's address on the bridge. */
const HOST_OCTET = 254;

function ip(...args: string[]): void {
  execFileSync("ip", args, { stdio: "ignore" });
}

export class Namespaces {
  readonly #bridge: string;
  readonly #names: readonly string[];

  private constructor(count: number) {
    this.#bridge = `rb${process.pid % 100_000}`;
    this.#names = Array.from({ length: count }, (_, i) => `${this.#bridge}n${i + 1}`);
  }

  /** Returns undefined if this process may not create namespaces. */
  static open(count: number): Namespaces | undefined {
    const namespaces = new Namespaces(count);
    try {
      namespaces.#build();
      return namespaces;
    } catch {
      namespaces.close();
      return undefined;
    }
  }

  getAddress(node: number): string {
    return `${NETWORK}.${node + 1}`;
  }

  spawn(node: number, command: string, args: readonly string[]): ChildProcess {
    const inside = ["netns", "exec", this.#names[node]!, command, ...args];
    return spawn("ip", inside, { stdio: ["ignore", "pipe", "inherit"] });
  }

  /** Disconnects a node from the bridge, or reconnects it. */
  setCut(node: number, isCut: boolean): void {
    ip("link", "set", this.#names[node]!, isCut ? "down" : "up");
  }

  close(): void {
    for (const name of [...this.#names, this.#bridge]) {
      try {
        ip("link", "del", name);
      } catch {
        // The link was never created.
      }
    }
    for (const name of this.#names) {
      try {
        ip("netns", "del", name);
      } catch {
        // The namespace was never created.
      }
    }
  }

  #build(): void {
    ip("link", "add", this.#bridge, "type", "bridge");
    ip("addr", "add", `${NETWORK}.${HOST_OCTET}/24`, "dev", this.#bridge);
    ip("link", "set", this.#bridge, "up");
    this.#names.forEach((name, node) => {
      ip("netns", "add", name);
      ip("link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", name);
      ip("link", "set", name, "master", this.#bridge, "up");
      const inside = ["netns", "exec", name, "ip"] as const;
      ip(...inside, "addr", "add", `${this.getAddress(node)}/24`, "dev", "eth0");
      ip(...inside, "link", "set", "eth0", "up");
      ip(...inside, "link", "set", "lo", "up");
    });
  }
}
