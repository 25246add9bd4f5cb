// Samples the stacks of every JavaScript thread of this process with V8's CPU profiler.

import type { Session } from "node:inspector";
import { systemClock } from "../../../engines/storage/machine.ts";
import { systemTimer, type Timer } from "../../measure/time/timer.ts";
import {
  type CpuProfile,
  cutProfile,
  nameThread,
  type ProcessProfile,
  SAMPLING_INTERVAL_US,
  type ThreadProfile,
} from "./cpu-profile.ts";
import { SamplerTimes } from "./sampler-threads.ts";
import { findWaitShares } from "./wait-lines.ts";
import { WorkerProfiler } from "./worker-profiler.ts";

export type { ProcessProfile };

/** How long `start` and `stop` wait for workers, which cannot reply from native code. */
const WORKER_TIMEOUT_NS = 5e9;

interface Reading {
  readonly timeNs: number;
  readonly processCpuNs: number;
  readonly mainCpuNs: number;
}

export class ProcessProfiler {
  readonly #name: string;
  readonly #timer: Timer;
  readonly #samplers = new SamplerTimes();
  readonly #workers = new Map<string, WorkerProfiler>();
  readonly #workerStarts: Promise<void>[] = [];
  #session: Session | undefined;
  #failure: string | undefined;
  #startNs = 0;
  #begin: Reading | undefined;
  #end: Reading | undefined;
  #stopped: Promise<ProcessProfile> | undefined;

  private constructor(name: string, timer: Timer) {
    this.#name = name;
    this.#timer = timer;
  }

  /**
   * Must be called before the warm-up, because it pauses each thread while V8 lists its code. Never
   * rejects: without an inspector, `stop` returns a note in place of the threads.
   *
   * @param name the prefix of the names of the threads; none if it is empty or `main`
   */
  static async start(name: string, timer: Timer = systemTimer): Promise<ProcessProfiler> {
    const profiler = new ProcessProfiler(name, timer);
    try {
      await profiler.#connect();
    } catch (error) {
      profiler.#disconnect();
      profiler.#failure = error instanceof Error ? error.message : String(error);
    }
    return profiler;
  }

  beginMeasurement(): void {
    if (this.#session === undefined) return;
    for (const worker of this.#workers.values()) worker.beginMeasurement();
    const samplersNs = this.#samplers.readTotalNs();
    this.#begin = takeReading(systemClock.now(), samplersNs);
  }

  endMeasurement(): void {
    if (this.#begin === undefined || this.#end !== undefined) return;
    this.#end = takeReading(systemClock.now(), this.#samplers.readTotalNs());
    for (const worker of this.#workers.values()) worker.endMeasurement();
  }

  /** Ends the measured part if that is still open. Further calls return the same profile. */
  stop(): Promise<ProcessProfile> {
    this.#stopped ??= this.#takeProfiles().finally(this.#disconnect);
    return this.#stopped;
  }

  async #connect(): Promise<void> {
    // The import fails in a build of Node without the inspector.
    const session = new (await import("node:inspector")).Session();
    session.connect();
    this.#session = session;
    // At exit, Node joins the workers, which would wait forever for us to take their profiles.
    process.on("exit", this.#disconnect);
    post(session, "Profiler.enable");
    post(session, "Profiler.setSamplingInterval", { interval: SAMPLING_INTERVAL_US });
    this.#startNs = systemClock.now();
    post(session, "Profiler.start");
    this.#samplers.findThreads();
    this.#watchWorkers(session);
    // Node reports the existing workers in an interrupt or in the next turn of the event loop.
    await new Promise<void>((resolve) => systemTimer.nextTurn(resolve));
    await this.#waitForWorkers(this.#workerStarts);
  }

  #watchWorkers(session: Session): void {
    session.on("NodeWorker.attachedToWorker", ({ params: { sessionId, workerInfo } }) => {
      if (this.#end !== undefined) return;
      const name = `worker ${workerInfo.workerId}`;
      const worker = new WorkerProfiler({ session, sessionId, name, samplers: this.#samplers });
      this.#workers.set(sessionId, worker);
      this.#workerStarts.push(worker.start());
      if (this.#begin !== undefined) worker.beginMeasurement();
    });
    session.on("NodeWorker.receivedMessageFromWorker", ({ params }) => {
      this.#workers.get(params.sessionId)?.onMessage(params.message);
    });
    session.on("NodeWorker.detachedFromWorker", ({ params }) => {
      this.#workers.get(params.sessionId)?.onDetached();
    });
    // Only the inspector of the main thread has this domain, so an error is not fatal.
    session.post("NodeWorker.enable", { waitForDebuggerOnStart: false }, () => {});
  }

  readonly #disconnect = (): void => {
    process.off("exit", this.#disconnect);
    for (const worker of this.#workers.values()) worker.detach();
    this.#session?.disconnect();
    this.#session = undefined;
  };

  /** The timer also keeps the process alive, which a pending reply does not. */
  async #waitForWorkers(replies: readonly Promise<void>[]): Promise<void> {
    if (replies.length === 0) return;
    const timeout = Promise.withResolvers<void>();
    const cancel = this.#timer.after(WORKER_TIMEOUT_NS, timeout.resolve);
    await Promise.race([Promise.all(replies), timeout.promise]);
    cancel();
  }

  async #takeProfiles(): Promise<ProcessProfile> {
    this.endMeasurement();
    const name = this.#name;
    const session = this.#session;
    const begin = this.#begin;
    const end = this.#end;
    if (session === undefined || begin === undefined || end === undefined) {
      const notes = this.#failure === undefined ? [] : [describeFailure(this.#failure)];
      return { name, cpuNs: 0, threads: [], notes };
    }
    const { profile } = post(session, "Profiler.stop") as { profile: CpuProfile };
    const workers = [...this.#workers.values()].filter((worker) => worker.wasMeasured);
    await this.#waitForWorkers(workers.map((worker) => worker.stop()));
    // All threads share V8's clock, whose origin differs from ours. V8 reads `startTime` before it
    // lists the code, about 0.2 ms after our own reading.
    const toUs = ({ timeNs }: Reading) => profile.startTime + (timeNs - this.#startNs) / 1e3;
    const cutThread = (thread: string, whole: CpuProfile, cpuNs?: number): ThreadProfile => ({
      name: thread,
      ...(cpuNs === undefined ? {} : { cpuNs }),
      profile: cutProfile(whole, toUs(begin), toUs(end)),
      waitShares: findWaitShares(whole),
    });
    const threads = [cutThread("main", profile, end.mainCpuNs - begin.mainCpuNs)];
    const notes: string[] = [];
    for (const { name: thread, result } of workers) {
      if (result === undefined) notes.push(describeMissingWorker(nameThread(name, thread)));
      else threads.push(cutThread(thread, result.profile, result.cpuNs));
    }
    return { name, cpuNs: Math.max(0, end.processCpuNs - begin.processCpuNs), threads, notes };
  }
}

function takeReading(timeNs: number, samplersNs: number): Reading {
  const toNs = ({ user, system }: NodeJS.CpuUsage) => (user + system) * 1e3;
  const mainCpuNs = toNs(process.threadCpuUsage());
  return { timeNs, processCpuNs: toNs(process.cpuUsage()) - samplersNs, mainCpuNs };
}

/** A session replies synchronously to a message for its own thread. */
function post(session: Session, method: string, params: object = {}): unknown {
  let reply: { error: Error | null; result: unknown } | undefined;
  session.post(method, params, (error, result) => {
    reply = { error, result };
  });
  if (reply?.error) throw reply.error;
  return reply?.result;
}

function describeFailure(reason: string): string {
  const text = reason.replace(/[.\s]+$/, "");
  return `There is no profile, because Node's inspector is unavailable: ${text}.`;
}

function describeMissingWorker(thread: string): string {
  return (
    `The thread "${thread}" returned no profile, because it ended early or was blocked in native ` +
    "code. Its CPU time is counted under (native threads)."
  );
}
