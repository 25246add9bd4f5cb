// Opens and reads a store after a power loss. Returns "intact" if the store holds a prefix of the
// writes that includes all acknowledged ones, and otherwise a description of the error.

import { CaseContext } from "../../../engines/conformance/case.ts";
import { type CrashedStore, expectPrefix } from "../../../engines/conformance/cases/crash-plan.ts";
import { describeError } from "../../../engines/conformance/expect.ts";
import type { EngineModule } from "../../../engines/engine.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";

export async function checkCrashedStore(
  module: EngineModule,
  fileSystem: FileSystem,
  store: CrashedStore,
): Promise<string> {
  const context = new CaseContext(module, { fileSystem, tempDir: store.dir }, "power");
  try {
    await expectPrefix(context, store);
    return "intact";
  } catch (error) {
    return describeError(error);
  } finally {
    await context.finish().catch(() => {});
  }
}
