// Injects faults into the database servers that were started for a run.

import type { Timer } from "../measure/timer.ts";
import type { RunFault } from "../plan/planned-run.ts";
import type { LocalServers } from "../stores/served/local-servers.ts";
import { ScheduledFaults } from "./scheduled-faults.ts";

export class ServerFaults extends ScheduledFaults {
  readonly #servers: LocalServers;
  readonly #onPromoted: () => Promise<void>;

  /** @param onPromoted called after a replica has been promoted to primary */
  constructor(servers: LocalServers, timer: Timer, onPromoted: () => Promise<void>) {
    super(timer);
    this.#servers = servers;
    this.#onPromoted = onPromoted;
  }

  protected async inject({ kind, forMs, of }: RunFault): Promise<void> {
    const servers = this.#servers;
    const onAll = (act: (name: string) => Promise<void>) => Promise.all(of.map(act));
    const later = (act: (name: string) => Promise<void>) => {
      if (forMs !== undefined) this.at(forMs, async () => void (await onAll(act)));
    };
    if (kind === "promote") {
      for (const name of of) await servers.promote(name);
      await this.#onPromoted();
    } else if (kind === "partition") {
      await onAll((name) => servers.cut(name));
      later((name) => servers.heal(name));
    } else if (kind === "pause") {
      await onAll((name) => servers.pause(name));
      later((name) => servers.goOn(name));
    } else if (kind === "restart") await onAll((name) => servers.restart(name));
    else {
      await onAll((name) => servers.kill(name));
      later((name) => servers.restart(name));
    }
  }

  /** Removes all faults. Rejects with the error of the first failed injection, if any. */
  async recover(): Promise<void> {
    await this.end();
    await this.#servers.recover();
    const [first] = this.failures;
    if (first !== undefined) throw first;
  }
}
