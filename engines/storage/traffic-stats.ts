// The statistics of reads and writes, which the three built-in engines compute in the same way.

import type { EngineStats } from "../engine.ts";
import { sum } from "../sum.ts";
import type { LogWriter } from "./log/log-writer.ts";

interface Traffic {
  readonly userBytesWritten: number;
  readonly userBytesRead: number;
  /** The keys are the purposes of the writes. The log is counted separately. */
  readonly bytesWritten: Readonly<Record<string, number>>;
  /** The keys are the purposes of the reads. Only gets and scans count for the amplification. */
  readonly bytesRead: Readonly<Record<string, number> & { get: number; scan: number }>;
  readonly fileReads: number;
}

export function collectTrafficStats(log: LogWriter, traffic: Traffic): EngineStats {
  const { userBytesWritten, userBytesRead, bytesRead } = traffic;
  const bytesWritten = { log: log.bytesWritten, ...traffic.bytesWritten };
  const writeAmplification = sum(Object.values(bytesWritten)) / userBytesWritten;
  const readAmplification = (bytesRead.get + bytesRead.scan) / userBytesRead;
  return {
    ...traffic,
    bytesWritten,
    ...(userBytesWritten > 0 && { writeAmplification }),
    ...(userBytesRead > 0 && { readAmplification }),
    syncs: log.syncCount,
    writes: log.writeCount,
    mappedWrites: log.mappedWriteCount,
  };
}
