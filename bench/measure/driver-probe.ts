// Probes a driver in a process of its own. A command compares stores that cannot share a process,
// such as two builds of RocksDB, and it must outlive a library that crashes.

import type { measureOverhead } from "../../engines/drivers/overhead.ts";
import type { EngineOptions, ExportedSettings } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import { WorkerProcess } from "../system/worker/worker-process.ts";

export type ProbeOptions = Partial<
  Pick<EngineOptions, "durability" | "cacheBytes" | "settings" | "scratch">
>;

type DriverStore = { readonly name: string; readonly options: ProbeOptions & { dir: string } };
type LoopSizes = Omit<Parameters<typeof measureOverhead>[1], "readCpuNs" | "clock">;

export interface DriverRequests {
  probe: {
    ask: DriverStore & { readonly isExport: boolean };
    answer: { readonly exported: ExportedSettings | undefined };
  };
  measureOverhead: {
    ask: DriverStore & { readonly sizes: LoopSizes };
    answer: { readonly costs: Awaited<ReturnType<typeof measureOverhead>> };
  };
}

const ENTRY = new URL("./driver-probe-entry.ts", import.meta.url);

/** Serves one request in a new process, which an abort kills. */
export function askDriver<Kind extends keyof DriverRequests>(
  kind: Kind,
  ask: DriverRequests[Kind]["ask"],
  signal?: AbortSignal,
): Promise<DriverRequests[Kind]["answer"]> {
  const worker = new WorkerProcess<DriverRequests>(ENTRY, {}, {});
  signal?.addEventListener("abort", () => void worker.kill());
  return worker.request(kind, ask).finally(() => worker.kill());
}

/**
 * Opens and closes a store in `dir`, and resolves to its settings if they are to be exported.
 * Rejects with the engine's error.
 */
export async function probeDriver(
  name: string,
  dir: string,
  options: ProbeOptions,
  isExport = false,
): Promise<ExportedSettings | undefined> {
  try {
    return (await askDriver("probe", { name, options: { ...options, dir }, isExport })).exported;
  } catch (error) {
    if (error instanceof EngineError) throw error;
    // A library that has crashed will do so again in its trial, and then fail only its own rows.
    return undefined;
  }
}
