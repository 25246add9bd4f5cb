// The public API for authors of engines and of programs that use them. The conformance suite is
// exported separately, as `ringbench/conformance`.

export { WriteBatch } from "./batch.ts";
export type {
  Batch,
  BatchVisitor,
  Capabilities,
  Cursor,
  Durability,
  Engine,
  EngineEvent,
  EngineHandle,
  EngineModule,
  EngineOptions,
  EngineProfile,
  EngineStats,
  ExportedSettings,
  MaybePromise,
  ScanChunk,
  ScanOptions,
  Snapshot,
  VerifyProblem,
  VerifyReport,
} from "./engine.ts";
export { corruption, EngineError, type EngineErrorCode, ioError } from "./errors.ts";
export {
  type OpenEngineOptions,
  readSettings,
  type SettingValues,
} from "./options.ts";
export { loadEngine, openEngine } from "./registry.ts";
export type {
  BooleanSetting,
  ChoiceSetting,
  IntegerSetting,
  ModuleSetting,
  SettingSpec,
  SettingSpecs,
} from "./setting-specs.ts";
export type { File, FileSystem, FolderLock, OpenMode } from "./storage/filesystem.ts";
export { claimFolder, type FolderIdentity } from "./storage/folder.ts";
export { type Clock, nodeFileSystem } from "./storage/machine.ts";
