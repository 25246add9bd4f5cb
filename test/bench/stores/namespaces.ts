// Simulates one machine per node with network namespaces. Each namespace has its own address and a
// link to a shared bridge, which a test can take down.

import { type ChildProcess, execFileSync, spawn } from "node:child_process";

const NETWORK = "10.213.77";
/** The last octet of this process's address on the bridge. */
const OWN = 254;

function ip(...words: string[]): void {
  execFileSync("ip", words, { stdio: "ignore" });
}

export class Namespaces {
  readonly #switch: string;
  readonly #names: readonly string[];

  private constructor(count: number) {
    this.#switch = `rb${process.pid % 100_000}`;
    this.#names = Array.from({ length: count }, (_, i) => `${this.#switch}n${i + 1}`);
  }

  /** Returns undefined if this process may not create namespaces. */
  static open(count: number): Namespaces | undefined {
    const made = new Namespaces(count);
    try {
      made.#build();
      return made;
    } catch {
      made.close();
      return undefined;
    }
  }

  addressOf(node: number): string {
    return `${NETWORK}.${node + 1}`;
  }

  spawn(node: number, command: string, words: readonly string[]): ChildProcess {
    const inside = ["netns", "exec", this.#names[node]!, command, ...words];
    return spawn("ip", inside, { stdio: ["ignore", "pipe", "inherit"] });
  }

  /** Disconnects a node from the bridge, or reconnects it. */
  setCut(node: number, isCut: boolean): void {
    ip("link", "set", this.#names[node]!, isCut ? "down" : "up");
  }

  close(): void {
    for (const name of [...this.#names, this.#switch]) {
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
    ip("link", "add", this.#switch, "type", "bridge");
    ip("addr", "add", `${NETWORK}.${OWN}/24`, "dev", this.#switch);
    ip("link", "set", this.#switch, "up");
    this.#names.forEach((name, node) => {
      ip("netns", "add", name);
      ip("link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", name);
      ip("link", "set", name, "master", this.#switch, "up");
      const inside = ["netns", "exec", name, "ip"] as const;
      ip(...inside, "addr", "add", `${this.addressOf(node)}/24`, "dev", "eth0");
      ip(...inside, "link", "set", "eth0", "up");
      ip(...inside, "link", "set", "lo", "up");
    });
  }
}
