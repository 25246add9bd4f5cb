// A lab runs daemons in network, mount and PID namespaces of its own. Its only network interface is
// the loopback, so nothing can reach it or leave it. The first process of the lab waits for the end
// of its input, and the kernel kills all others when it exits (pid_namespaces(7)), so the lab ends
// with the test's process, however that ends.

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { promisify } from "node:util";
import { LAB_NAMESPACES } from "../skips/skips.ts";

/** The final `exit` keeps bash as the first process, which has to reap orphans. */
const INIT = "set -e; mount -t tmpfs lab /run; ip link set lo up; echo ready; cat; exit";

export class Lab {
  readonly #init: ChildProcess;
  readonly #dir: string;
  readonly #env: NodeJS.ProcessEnv;
  /** Rejects when a daemon exits, so that a test fails with its output instead of hanging. */
  readonly #failure = Promise.withResolvers<never>();

  private constructor(init: ChildProcess, dir: string, env: NodeJS.ProcessEnv) {
    this.#init = init;
    this.#dir = dir;
    this.#env = env;
    // The daemons also exit when the lab is closed.
    this.#failure.promise.catch(() => {});
  }

  /** Commands run in `dir`, and have only the variables in `env`. */
  static async open(dir: string, env: NodeJS.ProcessEnv): Promise<Lab> {
    const init = spawn("unshare", [...LAB_NAMESPACES, "bash", "-c", INIT], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    for await (const _ of init.stdout.iterator({ destroyOnReturn: false })) {
      return new Lab(init, dir, env);
    }
    throw new Error("the lab did not start");
  }

  /** Resolves to the output of a shell script. Rejects if it fails, or if a daemon has exited. */
  run(script: string): Promise<string> {
    return Promise.race([this.#failure.promise, this.#execute(script)]);
  }

  /** Starts a daemon, which must stay in the foreground. */
  start(script: string): void {
    const exited = () => new Error(`exited: ${script}`);
    this.#execute(script)
      .then(exited, (error) => error)
      .then(this.#failure.reject);
  }

  /** Resolves when a shell condition is true. */
  async waitUntil(condition: string): Promise<void> {
    await this.run(`until { ${condition}; } >/dev/null 2>&1; do sleep 0.1; done`);
  }

  async close(): Promise<void> {
    const exit = once(this.#init, "exit");
    this.#init.stdin!.end();
    await exit;
  }

  async #execute(script: string): Promise<string> {
    const ns = `/proc/${this.#init.pid}/ns`;
    const entry = [`--net=${ns}/net`, `--mount=${ns}/mnt`, `--pid=${ns}/pid_for_children`];
    const args = [...entry, "sh", "-ec", `cd "$0"; ${script}`, this.#dir];
    const { stdout } = await promisify(execFile)("nsenter", args, { env: this.#env }).catch(
      (error) => Promise.reject(new Error(`${error.message}\n${error.stdout}`)),
    );
    return stdout.trim();
  }
}
