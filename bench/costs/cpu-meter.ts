// Runs inside a node process. It counts the node's work and CPU time, and can slow the node down.
//
// A node that is slowed by a factor k sleeps k - 1 times as long as it has computed, before it
// sends the results. It then acts like a node on a core that is k times slower. If all nodes are
// slowed enough, they rarely need a core at the same time, and so behave as if each had its own.

import process from "node:process";
import type { FrameObserver } from "../../cluster/runtime.ts";
import { decodeFrame } from "../../cluster/transport/grpc/link.ts";
import type { Clock } from "../../engines/storage/machine.ts";
import { readOwnThreadCpuNs } from "../measure/costs/thread-times.ts";
import type { Timer } from "../measure/time/timer.ts";
import { countMessage, countSentBytes, countSocketRead, createWork, type Work } from "./work.ts";

/** The work of a step, and the CPU time of the main thread for it. */
export interface MeteredStep extends Work {
  cpuUs: number;
}

/** Sets a node's slowness, at least 1. The node replies with the steps since the last command. */
export interface MeterCommand {
  readonly slowness: number;
  /** Whether the next reply is to have steps, which take memory until then. */
  readonly keepsSteps: boolean;
}

export interface MeterReply {
  readonly steps: readonly MeteredStep[];
}

/** A sleep that overruns by more than this was a pause of the machine, and earns no more credit. */
const CREDIT_MS_MAX = 10;

const NEVER_NOTIFIED = new Int32Array(new SharedArrayBuffer(4));

class CpuMeter implements FrameObserver {
  readonly #clock: Clock;
  readonly #timer: Timer;
  #command: MeterCommand = { slowness: 1, keepsSteps: false };
  #steps: MeteredStep[] = [];
  #work = createWork();
  /** The CPU time of the step, and the end of the previous step or of the last sleep. */
  #stepUs = 0;
  #stepStartNs = 0;
  #paidUs = 0;
  /** Negative after a sleep that lasted too long. */
  #owedMs = 0;
  #isSleepDue = false;

  constructor(clock: Clock, timer: Timer) {
    this.#clock = clock;
    this.#timer = timer;
  }

  execute(command: MeterCommand): MeterReply {
    const steps = this.#steps;
    this.#command = command;
    this.#steps = [];
    this.#work = createWork();
    this.#stepUs = 0;
    this.#stepStartNs = this.#clock.now();
    this.#paidUs = readThreadCpuUs();
    this.#owedMs = 0;
    return { steps };
  }

  onReceived(frame: Uint8Array): void {
    const { slowness, keepsSteps } = this.#command;
    if (slowness === 1 && !keepsSteps) return;
    if (keepsSteps) decodeFrame(frame, (message) => countMessage(this.#work, message));
    // The frames of one read arrive in one callback, before any microtask runs.
    if (this.#work.socketReads > 0) return;
    this.#work.socketReads = 1;
    this.#timer.microtask(this.#endStepAfterMicrotasks);
    if (this.#isSleepDue) return;
    this.#isSleepDue = true;
    // Every sleep cools the caches, so the frames of one poll share one, before the next poll.
    this.#timer.nextTurn(() => {
      this.#isSleepDue = false;
      this.#sleep();
    });
  }

  onSent(frame: Uint8Array): void {
    const { slowness, keepsSteps } = this.#command;
    if (slowness === 1 && !keepsSteps) return;
    countSentBytes(this.#work, frame);
    if (this.#work.sentFrames++ > 0) return;
    // The streams hold their frames until this microtask has run, so they leave after the sleep.
    this.#timer.microtask(() => {
      if (slowness > 1) this.#addCpuTime();
      this.#sleep();
      this.#endStepAfterMicrotasks();
    });
  }

  /**
   * Engines commit in microtasks, and streams write in them. Node runs the callbacks that a
   * microtask gives to `nextTick` once no microtask is left (lib/internal/process/task_queues.js).
   */
  readonly #endStepAfterMicrotasks = (): void => process.nextTick(this.#endStep);

  readonly #endStep = (): void => {
    if (this.#work.socketReads + this.#work.sentFrames === 0) return;
    this.#addCpuTime();
    const nowNs = this.#clock.now();
    if (this.#command.keepsSteps) {
      const idleMs = (nowNs - this.#stepStartNs) / 1e6 - this.#stepUs / 1000;
      if (this.#work.socketReads > 0) countSocketRead(this.#work, idleMs);
      this.#steps.push({ ...this.#work, cpuUs: this.#stepUs });
    }
    this.#stepStartNs = nowNs;
    this.#work = createWork();
    this.#stepUs = 0;
  };

  #addCpuTime(): void {
    const nowUs = readThreadCpuUs();
    const cpuUs = nowUs - this.#paidUs;
    this.#paidUs = nowUs;
    this.#stepUs += cpuUs;
    this.#owedMs += (cpuUs * (this.#command.slowness - 1)) / 1000;
  }

  #sleep(): void {
    if (this.#owedMs <= 0) return;
    const fromNs = this.#clock.now();
    Atomics.wait(NEVER_NOTIFIED, 0, 0, this.#owedMs);
    this.#stepStartNs = this.#clock.now();
    this.#owedMs = Math.max(-CREDIT_MS_MAX, this.#owedMs - (this.#stepStartNs - fromNs) / 1e6);
    // Falling asleep and waking up take CPU time, which is not the node's work.
    this.#paidUs = readThreadCpuUs();
  }
}

function readThreadCpuUs(): number {
  return readOwnThreadCpuNs() / 1000;
}

/** Obeys the commands of the parent process (node-meters.ts). */
export function serveCpuMeter(clock: Clock, timer: Timer): FrameObserver {
  const meter = new CpuMeter(clock, timer);
  process.on("message", (command: Partial<MeterCommand>) => {
    if (command.slowness !== undefined)
      process.send?.(meter.execute(command as MeterCommand), () => {});
  });
  return meter;
}
