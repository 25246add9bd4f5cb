// Turns a driver into an engine module. The library is loaded only when a store is opened.

import type { EngineHandle, EngineModule, EngineOptions, EngineProfile } from "../engine.ts";
import {
  claimNativeFolder,
  createReaderOptions,
  getAttachedFolder,
  handleOpenFailure,
} from "../native/native-engine.ts";
import { completeOptions, readSettings } from "../options.ts";
import { callWithoutHugePages } from "../storage/c-library.ts";
import { systemClock } from "../storage/machine.ts";
import { attachTo } from "../threads/attached-engine.ts";
import type { DriverDescription, DriverProfile } from "./description.ts";
import { DriverEngine } from "./driver-engine.ts";
import { getThreadBuffer, loadDriver, readError } from "./library.ts";

const OpenFlag = { strictRecovery: 1, synced: 2, scratch: 4, buffered: 8 } as const;

export function createDriverModule(description: DriverDescription): EngineModule {
  const { name, supports, settings } = description;
  const canAttach = (supports.threads ?? "none") !== "none";
  return {
    name,
    description: description.description,
    version: () => description.version,
    differences: description.differences ?? [],
    supports,
    isDriver: true,
    settings: () => settings,
    defaults: () => readSettings(name, {}, settings),
    profiles: (cacheBytes) => sizeProfiles(description, cacheBytes),
    open: async (options) => openStore(description, options),
    ...(canAttach && { attach: (handle) => attachStore(description, handle) }),
  };
}

/** Replaces each fraction of the cache by its bytes, within the range of the setting. */
function sizeProfiles({ profiles, settings: specs }: DriverDescription, cacheBytes: number) {
  // declarations.ts reports what is malformed.
  if (!Array.isArray(profiles)) return profiles as readonly EngineProfile[];
  return profiles.map((profile: DriverProfile): EngineProfile => {
    if (typeof profile?.settings !== "object" || profile.settings === null)
      return profile as EngineProfile;
    const settings = Object.entries(profile.settings).map(([name, value]) => {
      const spec = specs[name];
      if (typeof value !== "object" || spec?.kind !== "integer") return [name, value];
      const bytes = Math.min(Math.floor(value?.cacheFraction * cacheBytes), value?.max ?? Infinity);
      // 0 often selects a default.
      return [name, Math.min(spec.max, Math.max(spec.min, 1, bytes))];
    });
    return { ...profile, settings: Object.fromEntries(settings) };
  });
}

function openStore(description: DriverDescription, options: EngineOptions): DriverEngine {
  const values = readSettings(description.name, options.settings, description.settings);
  const settings = Object.entries(values).map(([name, value]) => `${name}=${value}\0`);
  const functions = loadDriver(description);
  const folder = claimNativeFolder(description, options);
  const { durability, strictRecovery, scratch, cacheBytes, dir } = options;
  const flags =
    (strictRecovery ? OpenFlag.strictRecovery : 0) |
    (durability === "group" || durability === "sync" ? OpenFlag.synced : 0) |
    (scratch ? OpenFlag.scratch : 0) |
    (durability === "memory" && description.supports.durability.includes("memory")
      ? OpenFlag.buffered
      : 0);
  const text = Buffer.from(`${settings.join("")}\0`);
  const buffer = getThreadBuffer();
  // The first use of each huge page of Node's C heap takes milliseconds, unlike in a plain program.
  const { handle, openNs } = callWithoutHugePages(() => {
    const startNs = systemClock.now();
    const handle = functions.open(folder.dataDir, text, cacheBytes, flags, buffer, buffer.length);
    return { handle, openNs: systemClock.now() - startNs };
  });
  try {
    if (handle < 0) throw readError(handle, `cannot open ${dir}`, folder.dataDir);
    const session = { description, functions, handle, firstHandle: handle, openNs };
    return new DriverEngine(session, options, folder);
  } catch (error) {
    if (handle >= 0) functions.close(handle);
    throw handleOpenFailure(error, options, folder);
  }
}

function attachStore(description: DriverDescription, shared: EngineHandle) {
  const { threads } = description.supports;
  const functions = loadDriver(description);
  return attachTo(shared, (owner) => {
    const folder = getAttachedFolder(shared);
    const buffer = getThreadBuffer();
    const firstHandle = shared.native as number;
    const handle = functions.attach!(firstHandle, buffer, buffer.length);
    if (handle < 0) throw readError(handle, `engine ${description.name}: attach`, folder.dataDir);
    const isWriter = threads === "all";
    const options = isWriter ? completeOptions(shared.options) : createReaderOptions(shared);
    const local = new DriverEngine(
      { description, functions, handle, firstHandle },
      options,
      folder,
    );
    // Concurrent writers may share a sync, so at `sync` only the owner writes.
    const writer = isWriter && options.durability !== "sync" ? local : owner;
    return { local, writer };
  });
}
