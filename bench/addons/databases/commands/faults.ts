// `ringbench stores kill`, `pause`, `resume`, `restart` and `promote`: inject faults into the
// servers that `stores up` started. The `stores up` process owns the servers, so it executes these
// commands, and also reports them on its own terminal.

import { Command } from "commander";
import { quoteShellArg } from "../../../../reports/format.ts";
import { quoteInput, suggestNames } from "../../../../workloads/nearest.ts";
import type { CliContext } from "../../../cli/context.ts";
import { StoreError } from "../../../system/store-error.ts";
import type { LocalServers } from "../servers/local-servers.ts";
import { type ServerCommand, sendCommand } from "../servers/server-control.ts";

interface Action {
  readonly help: string;
  /** The server's state afterwards, for the line that the command prints. */
  readonly done: string;
  readonly run: (servers: LocalServers, name: string) => Promise<void>;
}

const ACTIONS: Readonly<Record<string, Action>> = {
  kill: {
    help: "kill a server, like kill -9",
    done: "was killed",
    run: (servers, name) => servers.kill(name),
  },
  pause: {
    help: "freeze a server; its connections stay open",
    done: "is paused",
    run: (servers, name) => servers.pause(name),
  },
  resume: {
    help: "resume a paused server",
    done: "has resumed",
    run: (servers, name) => servers.resume(name),
  },
  restart: {
    help: "restart a server, shutting it down cleanly first if it is running",
    done: "is running again",
    run: (servers, name) => servers.restart(name),
  },
  promote: {
    help: "fail over to a replica, or make a member the leader",
    done: "now accepts writes",
    run: (servers, name) => servers.promote(name),
  },
};

export function createServerFaultCommands(context: CliContext): Command[] {
  return Object.entries(ACTIONS).map(([action, { help }]) => {
    return new Command(action)
      .description(help)
      .argument("<name>", "server name, as printed by `stores up`: redis-2")
      .requiredOption("--dir <dir>", "the folder that was passed to `stores up`")
      .action(async (name: string, { dir }: { readonly dir: string }) => {
        context.out(`${await sendCommand(dir, { action, name })}\n`);
      });
  });
}

/** Executes fault commands on the servers of `stores up`, and tracks their last reported state. */
export class ServerFaultController {
  readonly #context: CliContext;
  readonly #dir: string;
  readonly #servers: LocalServers;
  readonly #down = new Set<string>();
  readonly #paused = new Set<string>();
  /** Servers with a command in progress. */
  readonly #busy = new Set<string>();

  constructor(context: CliContext, dir: string, servers: LocalServers) {
    this.#context = context;
    this.#dir = dir;
    this.#servers = servers;
  }

  /** Reports servers that have exited or come back up other than through a command. */
  reportChanges(): void {
    for (const name of this.#servers.names) {
      const isDown = !this.#servers.isRunning(name);
      if (isDown === this.#down.has(name) || this.#busy.has(name)) continue;
      this.#recordState(name);
      const change = isDown ? `has exited; ${this.#formatRestartAdvice(name)}` : "is running again";
      this.#context.warn(`${name} ${change}`);
    }
  }

  /** Resolves to a description of the outcome. Rejects with StoreError if the command fails. */
  async execute({ action, name }: ServerCommand): Promise<string> {
    const reason = this.#findRejectionReason(action, name);
    if (reason !== undefined) throw new StoreError("STORE_UNSUPPORTED", reason);
    const { run, done } = ACTIONS[action]!;
    const { address } = this.#servers;
    this.#busy.add(name);
    try {
      await run(this.#servers, name);
    } finally {
      this.#busy.delete(name);
      this.#recordState(name);
    }
    if (action === "pause") this.#paused.add(name);
    else if (action !== "promote") this.#paused.delete(name);
    if (action === "restart" && this.#down.has(name)) {
      const cause = "its data is older than that of the primary, which is unreachable";
      throw new StoreError(
        "STORE_UNREACHABLE",
        `${name} remains down: ${cause}; restart the primary first`,
      );
    }
    const newAddress = this.#servers.address;
    const line = `${name} ${done}${newAddress === address ? "" : `: --store ${newAddress}`}`;
    this.#context.warn(line);
    return line;
  }

  #findRejectionReason(action: string, name: string): string | undefined {
    const { names } = this.#servers;
    if (!Object.hasOwn(ACTIONS, action))
      return `these servers do not support ${quoteInput(action)}: rerun \`stores up\``;
    if (!names.includes(name))
      return `unknown server ${quoteInput(name)}; ${suggestNames(name, names)}`;
    if (this.#busy.has(name)) return `${name} is busy with another command: wait until it finishes`;
    if (action === "restart" || action === "promote") return undefined;
    if (!this.#servers.isRunning(name))
      return `${name} is already down; ${this.#formatRestartAdvice(name)}`;
    if (action === "pause" && this.#paused.has(name)) return `${name} is already paused`;
    if (action === "resume" && !this.#paused.has(name)) return `${name} is not paused`;
    return undefined;
  }

  #recordState(name: string): void {
    if (this.#servers.isRunning(name)) this.#down.delete(name);
    else this.#down.add(name);
  }

  #formatRestartAdvice(name: string): string {
    const { program } = this.#context;
    return (
      `restart it with \`${program} stores restart ${name} ` + `--dir ${quoteShellArg(this.#dir)}\``
    );
  }
}
