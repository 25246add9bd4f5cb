// Injects faults into the database servers that were started for a run.

import type { Timer } from "../../measure/time/timer.ts";
import type { RunFault } from "../../plan/planned-run.ts";
import { ScheduledFaults } from "../../targets/scheduled-faults.ts";
import type { LocalServers } from "./servers/local-servers.ts";

export class ServerFaults extends ScheduledFaults {
  readonly #servers: LocalServers;
  readonly #onPromoted: () => Promise<void>;

  /** @param onPromoted called after a replica has been promoted to primary */
  constructor(servers: LocalServers, timer: Timer, onPromoted: () => Promise<void>) {
    super(timer);
    this.#servers = servers;
    this.#onPromoted = onPromoted;
  }

  /** `of` names the affected servers, and `forMs` is the fault's duration. */
  protected async inject({ kind, forMs, of }: RunFault): Promise<void> {
    const servers = this.#servers;
    const applyToAll = (action: (name: string) => Promise<void>) => Promise.all(of.map(action));
    const scheduleUndo = (action: (name: string) => Promise<void>) => {
      if (forMs !== undefined) this.schedule(forMs, async () => void (await applyToAll(action)));
    };
    if (kind === "promote") {
      for (const name of of) await servers.promote(name);
      await this.#onPromoted();
    } else if (kind === "partition") {
      await applyToAll((name) => servers.cut(name));
      scheduleUndo((name) => servers.heal(name));
    } else if (kind === "pause") {
      await applyToAll((name) => servers.pause(name));
      scheduleUndo((name) => servers.resume(name));
    } else if (kind === "restart") await applyToAll((name) => servers.restart(name));
    else {
      await applyToAll((name) => servers.kill(name));
      scheduleUndo((name) => servers.restart(name));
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
