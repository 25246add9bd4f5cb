// Probes a driver in a process of its own. A command compares stores that cannot share a process,
// such as two builds of RocksDB, and it must outlive a library that crashes.

import { fileURLToPath } from "node:url";
import type { EngineOptions, ExportedSettings } from "../../engines/engine.ts";
import { EngineError, type EngineErrorCode } from "../../engines/errors.ts";
import { nodeFileSystem } from "../../engines/storage/machine.ts";
import { createChildEnvironment } from "../system/process/child-environment.ts";
import { runProcess } from "../system/process/run-process.ts";

export type ProbeOptions = Partial<
  Pick<EngineOptions, "durability" | "cacheBytes" | "settings" | "scratch">
>;

interface Outcome {
  readonly code?: EngineErrorCode;
  readonly message: string;
  readonly exported?: ExportedSettings;
}

const ENTRY = fileURLToPath(new URL("./driver-probe-entry.ts", import.meta.url));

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
  // A library may print anything, so the outcome comes in a file.
  const output = `${dir}.json`;
  const args = [ENTRY, name, JSON.stringify({ ...options, dir }), output, String(isExport)];
  await runProcess([process.execPath, ...args], { env: createChildEnvironment(), stdio: "ignore" });
  // A library that has crashed will do so again in its trial, and then fail only its own rows.
  if (!nodeFileSystem.existsSync(output)) return undefined;
  const outcome = new TextDecoder().decode(nodeFileSystem.readFileSync(output));
  const { code, message, exported }: Outcome = JSON.parse(outcome);
  if (code !== undefined) throw new EngineError(code, message);
  return exported;
}
