// The public API for authors of engines and of programs that use them. The conformance suite is
// exported separately, as `ringbench/conformance`.

export { WriteBatch } from "./batch.ts";
export {
  type Batch,
  type BatchVisitor,
  type Capabilities,
  type Cursor,
  DURABILITIES,
  type Durability,
  type Engine,
  type EngineEvent,
  type EngineHandle,
  type EngineModule,
  type EngineOptions,
  type EngineProfile,
  type EngineStats,
  type ExportedSettings,
  KEY_BYTES_MAX,
  type MaybePromise,
  type ScanChunk,
  type ScanOptions,
  type Snapshot,
  VALUE_BYTES_MIN_SUPPORTED,
  type VerifyProblem,
  type VerifyReport,
} from "./engine.ts";
export { corruption, EngineError, type EngineErrorCode, ioError } from "./errors.ts";
export {
  completeOptions,
  type OpenEngineOptions,
  readSettings,
  type SettingValues,
} from "./options.ts";
export { engineNames, loadEngine, openEngine } from "./registry.ts";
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
export { type Clock, nodeFileSystem, systemClock } from "./storage/machine.ts";
