import { expect, test } from "vitest";
import { EngineError } from "../../../engines/errors.ts";
import { convertNativeError } from "../../../engines/native/native-engine.ts";

function createError(message: string, fields: object): Error {
  return Object.assign(new Error(message), fields);
}

test.each([
  [createError("IO error: lock /d/LOCK: held", { code: "LEVEL_LOCKED" }), "ENGINE_LOCKED"],
  [createError("Corruption: bad block", { code: "LEVEL_CORRUPTION" }), "ENGINE_CORRUPTION"],
  [createError("IO error: read", { code: "LEVEL_IO_ERROR" }), "ENGINE_IO"],
  [createError("IO error: No space left on device", { code: "LEVEL_IO_ERROR" }), "ENGINE_NO_SPACE"],
  [createError("database disk image is malformed", { errcode: 11 }), "ENGINE_CORRUPTION"],
  [createError("malformed", { errcode: 11 | (1 << 8) }), "ENGINE_CORRUPTION"],
  [createError("database or disk is full", { errcode: 13 }), "ENGINE_NO_SPACE"],
  [createError("database is locked", { errcode: 5 }), "ENGINE_LOCKED"],
  [createError("MDB_MAP_FULL: Environment mapsize limit reached", {}), "ENGINE_NO_SPACE"],
  [createError("MDB_CORRUPTED: Located page was wrong type", {}), "ENGINE_CORRUPTION"],
  [createError("write", { code: "ENOSPC" }), "ENGINE_NO_SPACE"],
  [createError("something else", {}), "ENGINE_IO"],
])("maps %s to the matching error code", (cause, code) => {
  const error = convertNativeError(cause, "get", "/d/data");
  expect(error.code).toBe(code);
  expect(error.cause).toBe(cause);
  expect(error.file).toBe("/d/data");
});

test("keeps the file and offset from the native error message", () => {
  const message = "Corruption: block checksum mismatch in /d/data/000008.sst offset 291423 size 9";
  const error = convertNativeError(
    createError(message, { code: "LEVEL_CORRUPTION" }),
    "get",
    "/d/data",
  );
  expect(error.file).toBe("/d/data/000008.sst");
  expect(error.offset).toBe(291_423);
});

test("corruption always has an offset, and an EngineError is returned unchanged", () => {
  expect(convertNativeError(createError("malformed", { errcode: 11 }), "get", "/d").offset).toBe(0);
  const own = new EngineError("ENGINE_CLOSED", "closed");
  expect(convertNativeError(own, "get", "/d")).toBe(own);
});

test("unwraps an error that abstract-level has wrapped", () => {
  const inner = createError("IO error: lock", { code: "LEVEL_LOCKED" });
  const outer = new Error("Database failed to open", { cause: inner });
  Object.assign(outer, { code: "LEVEL_DATABASE_NOT_OPEN" });
  expect(convertNativeError(outer, "open", "/d").code).toBe("ENGINE_LOCKED");
});
