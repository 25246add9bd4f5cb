// Stops a phase of ageing before it fills the disk.

import type { Timer } from "../../measure/time/timer.ts";
import { getFreeDiskBytes } from "../stores/capacity.ts";

/** A phase may take this much of the free space, so that the other stores have space left too. */
const FREE_SHARE_MAX = 0.5;
const POLL_NS = 5e7;

export interface DiskLimit extends Disposable {
  /** Aborted once the phase has taken its share. */
  readonly signal: AbortSignal;
}

export function limitDiskUse(dir: string, timer: Timer): DiskLimit {
  const controller = new AbortController();
  const freeBytesMin = (1 - FREE_SHARE_MAX) * getFreeDiskBytes(dir);
  const poll = (): void => {
    if (getFreeDiskBytes(dir) < freeBytesMin) controller.abort();
    else cancel = timer.after(POLL_NS, poll);
  };
  let cancel = timer.after(POLL_NS, poll);
  return { signal: controller.signal, [Symbol.dispose]: () => cancel() };
}
