// Checks that every engine error includes advice on what to do: the default advice of each code,
// and the messages that the engines write themselves.

import { describe, expect, it, test } from "vitest";
import {
  createReadOnlyError,
  EngineError,
  type EngineErrorCode,
  ioError,
} from "../../engines/errors.ts";
import { convertNativeError } from "../../engines/native/native-engine.ts";
import { engineNames, openEngine } from "../../engines/registry.ts";
import { testWithEngine } from "../skips/engine-test.ts";
import { inTempDir } from "./support/stores.ts";

/** The type makes a code that is missing here a compile error. */
const CODES: Readonly<Record<EngineErrorCode, true>> = {
  ENGINE_CORRUPTION: true,
  ENGINE_LOCKED: true,
  ENGINE_WRONG_FOLDER: true,
  ENGINE_NOT_FOUND: true,
  ENGINE_NO_SPACE: true,
  ENGINE_READ_ONLY: true,
  ENGINE_IO: true,
  ENGINE_LIMIT: true,
  ENGINE_TYPE: true,
  ENGINE_OPTION: true,
  ENGINE_UNSUPPORTED: true,
  ENGINE_UNAVAILABLE: true,
  ENGINE_UNKNOWN: true,
  ENGINE_CLOSED: true,
};
const ADVICE = /\w; \w.{10,}$/;

test.each(Object.keys(CODES) as EngineErrorCode[])("%s gets advice exactly once", (code) => {
  const { message } = new EngineError(code, "what went wrong");
  expect(message).toMatch(ADVICE);
  expect(new EngineError(code, message).message).toBe(message);
  const withAdvice = "what went wrong; some specific advice";
  expect(new EngineError(code, withAdvice).message).toBe(withAdvice);
});

describe("the error for a full disk", () => {
  const full = ioError(Object.assign(new Error("ENOSPC: no space"), { code: "ENOSPC" }), "cannot");

  it("advises both how to continue and how to restart", () => {
    expect(full).toMatchObject({ code: "ENGINE_NO_SPACE" });
    expect(full.message).toMatch(/free some space, then retry or restart: .*acknowledged/);
  });

  it("names the file that could not be written, once", () => {
    const cause = Object.assign(new Error("ENOSPC: no space, write"), { code: "ENOSPC" });
    const { message } = ioError(cause, "cannot sync the log", "/d/7.log");
    expect(message).toMatch(/^\/d\/7\.log: cannot sync the log: ENOSPC: no space, write; /);
    expect(ioError(cause, "cannot write /d/7.log", "/d/7.log").message).toMatch(/^cannot write/);
    const native = convertNativeError(new Error("MDB_MAP_FULL"), "engine lmdb: put", "/d/data");
    expect(native.message).toMatch(/^\/d\/data: engine lmdb: put: MDB_MAP_FULL; /);
  });

  it("leads to a read-only error that has its own advice", () => {
    expect(createReadOnlyError(full).message).toMatch(/; close the engine and open it again$/);
  });
});

for (const name of engineNames()) {
  testWithEngine(name, `${name} gives advice for an oversized key and a missing store`, () =>
    inTempDir(async (dir) => {
      const engine = await openEngine(name, { dir });
      const long = new Uint8Array(70_000);
      const put = async () => engine.put(long, new Uint8Array(1));
      if (engine.supports.persistent) {
        const error: EngineError = await put().then(
          () => expect.fail("the oversized key was accepted"),
          (thrown) => thrown,
        );
        expect(error.code).toBe("ENGINE_LIMIT");
        expect(error.message).toMatch(ADVICE);
      }
      await engine.close();
      const missing = openEngine(name, { dir: `${dir}/none`, errorIfMissing: true });
      if (!engine.supports.persistent) return missing.then((other) => other.close());
      await expect(missing).rejects.toMatchObject({
        code: "ENGINE_NOT_FOUND",
        message: expect.stringMatching(ADVICE),
      });
    }),
  );
}

describe("an operating system error", () => {
  const getAdvice = (code: string) =>
    ioError(Object.assign(new Error("failed"), { code }), "cannot").message.split("; ")[1];

  it("has distinct advice for each errno code", () => {
    const codes = `EMFILE ENFILE ENOSPC EDQUOT EFBIG EACCES EPERM EROFS ENOENT EEXIST ENOTDIR EISDIR
      ENOTEMPTY ENAMETOOLONG ELOOP EXDEV EMLINK EIO ENXIO ENODEV ESTALE ETIMEDOUT ENOTCONN ENOLCK
      ENOMEM EBUSY ETXTBSY EAGAIN EINTR EBADF EINVAL ENOTSUP ENOSYS UNKNOWN`.split(/\s+/);
    expect(new Set(codes.map(getAdvice)).size).toBe(codes.length);
    expect(getAdvice("EMFILE")).toContain("ulimit -n");
    expect(getAdvice("EFBIG")).toContain("ulimit -f");
  });

  it.each([
    ["EMFILE", "IO error: /d/000007.ldb: Too many open files"],
    ["EMFILE", "Error [ERR_WORKER_INIT_FAILED]: Worker initialization failure: EMFILE"],
    ["ENFILE", "IO error: /d/000007.ldb: Too many open files in system"],
    ["EDQUOT", "Disk quota exceeded"],
    ["EACCES", "EACCES: permission denied, open '/d/7.sst'"],
  ])("gets the advice for %s when only the message identifies it", (code, text) => {
    expect(convertNativeError(new Error(text), "put", "/d").message.split("; ")[1]).toBe(
      getAdvice(code),
    );
  });
});

test("a lock that another process holds is not blamed on a limit of threads", () => {
  const locked = "IO error: While lock file: /data/LOCK: Resource temporarily unavailable";
  expect(new EngineError("ENGINE_IO", locked).message).toMatch(/; close the process or engine/);
  const thread = "cannot start a thread: Resource temporarily unavailable";
  expect(new EngineError("ENGINE_IO", thread).message).toContain("ulimit -u");
});
