// Profiles one worker thread from the main thread, through the inspector's NodeWorker domain
// (src/inspector/node_protocol.pdl in Node's repository). A worker handles these messages in
// interrupts, so it also replies while it computes or is in Atomics.wait, but not in native code.

import type { Session } from "node:inspector";
import { readThreadCpuNs } from "../../measure/costs/thread-times.ts";
import { type CpuProfile, SAMPLING_INTERVAL_US } from "./cpu-profile.ts";
import type { SamplerTimes } from "./sampler-threads.ts";

/** Both expressions run in the worker. The link has the form `PID/task/TID`; see proc(5). */
const THREAD_ID_EXPRESSION = `process.getBuiltinModule("fs").readlinkSync("/proc/thread-self")`;
const CPU_TIME_EXPRESSION = "(({ user, system }) => user + system)(process.threadCpuUsage())";

interface Reply {
  readonly profile?: CpuProfile;
  readonly result?: { readonly value?: unknown };
}

type CpuReading = Promise<number | undefined>;

interface WorkerProfilerOptions {
  readonly session: Session;
  readonly sessionId: string;
  readonly name: string;
  readonly samplers: SamplerTimes;
}

export class WorkerProfiler {
  readonly name: string;
  /** Set once the worker has stopped its profiler. */
  result: { readonly profile: CpuProfile; readonly cpuNs: number | undefined } | undefined;
  /** Whether the worker existed at any time of the measured part. */
  wasMeasured = false;
  readonly #options: WorkerProfilerOptions;
  readonly #pending = new Map<number, (reply: Reply | undefined) => void>();
  #nextId = 1;
  #threadId: string | undefined;
  #isDetached = false;
  #beginCpuNs: CpuReading | undefined;
  #endCpuNs: CpuReading | undefined;
  #stopped: Promise<void> | undefined;

  constructor(options: WorkerProfilerOptions) {
    this.name = options.name;
    this.#options = options;
  }

  async start(): Promise<void> {
    // A worker that ends, even by `terminate`, then waits until we have taken its profile.
    void this.#send("NodeRuntime.notifyWhenWaitingForDisconnect", { enabled: true });
    void this.#evaluate(THREAD_ID_EXPRESSION).then((link) => {
      const id = typeof link === "string" ? link.split("/task/")[1] : undefined;
      if (id !== undefined && readThreadCpuNs(id) !== undefined) this.#threadId = id;
    });
    void this.#send("Profiler.enable");
    void this.#send("Profiler.setSamplingInterval", { interval: SAMPLING_INTERVAL_US });
    await this.#send("Profiler.start");
    this.#options.samplers.findThreads();
  }

  beginMeasurement(): void {
    if (this.#stopped !== undefined || this.#isDetached) return;
    this.wasMeasured = true;
    this.#beginCpuNs = this.#readCpuNs();
  }

  endMeasurement(): void {
    if (this.wasMeasured) this.#endCpuNs ??= this.#readCpuNs();
  }

  /** Does not settle for as long as the worker is blocked in native code. */
  stop(): Promise<void> {
    this.#stopped ??= this.#takeProfile();
    return this.#stopped;
  }

  onMessage(text: string): void {
    const message = JSON.parse(text) as { id?: number; method?: string; result?: Reply };
    if (message.method === "NodeRuntime.waitingForDisconnect") void this.stop();
    if (message.id === undefined) return;
    this.#pending.get(message.id)?.(message.result);
    this.#pending.delete(message.id);
  }

  /** Lets the worker end without waiting for us. Closing the session does not do that at once. */
  detach(): void {
    if (this.#isDetached) return;
    const { session, sessionId } = this.#options;
    void this.#send("NodeRuntime.notifyWhenWaitingForDisconnect", { enabled: false });
    session.post("NodeWorker.detach", { sessionId }, () => {});
    this.onDetached();
  }

  onDetached(): void {
    this.#isDetached = true;
    for (const resolve of this.#pending.values()) resolve(undefined);
    this.#pending.clear();
  }

  async #takeProfile(): Promise<void> {
    this.endMeasurement();
    // The sampler thread ends with the profile, so this is the last chance to read its time.
    this.#options.samplers.readTotalNs();
    const profile = (await this.#send("Profiler.stop"))?.profile;
    const [beginNs, endNs] = await Promise.all([this.#beginCpuNs, this.#endCpuNs]);
    const cpuNs = beginNs === undefined || endNs === undefined ? undefined : endNs - beginNs;
    if (profile !== undefined) this.result = { profile, cpuNs };
    this.detach();
  }

  async #readCpuNs(): CpuReading {
    if (this.#threadId !== undefined) return readThreadCpuNs(this.#threadId);
    // A worker that is ending can no longer run JavaScript, and replies with an error text.
    const cpuUs = await this.#evaluate(CPU_TIME_EXPRESSION);
    return typeof cpuUs === "number" ? cpuUs * 1e3 : undefined;
  }

  async #evaluate(expression: string): Promise<unknown> {
    return (await this.#send("Runtime.evaluate", { expression, silent: true }))?.result?.value;
  }

  /** Resolves with undefined if the worker reports an error or is gone. */
  #send(method: string, params: object = {}): Promise<Reply | undefined> {
    if (this.#isDetached) return Promise.resolve(undefined);
    const { session, sessionId } = this.#options;
    const id = this.#nextId++;
    return new Promise((resolve) => {
      this.#pending.set(id, resolve);
      const message = JSON.stringify({ id, method, params });
      session.post("NodeWorker.sendMessageToWorker", { sessionId, message }, (error) => {
        if (error !== null) resolve(undefined);
      });
    });
  }
}
