import fs from "node:fs";
import { expect, test } from "vitest";
import { EngineError } from "../../../engines/errors.ts";
import {
  checkCpuInstructions,
  checkPrebuilt,
  loadPackage,
  readInstalledVersion,
} from "../../../engines/native/package.ts";
import { ROCKSDB_PLATFORMS } from "../../../engines/native/rocksdb.ts";
import { ROCKSDB_PACKAGE } from "../../skips/skips.ts";

async function catchLoadError(
  packageName: string,
  load: () => Promise<unknown>,
): Promise<EngineError> {
  try {
    await loadPackage("some", packageName, load);
  } catch (error) {
    expect(error).toBeInstanceOf(EngineError);
    return error as EngineError;
  }
  throw new Error("nothing was thrown");
}

test("a missing package gives a one-line error with the install command", async () => {
  const missing = Object.assign(new Error("Cannot find package 'no-such-store'\nimported from x"), {
    code: "ERR_MODULE_NOT_FOUND",
  });
  const error = await catchLoadError("no-such-store", () => Promise.reject(missing));
  expect(error.code).toBe("ENGINE_UNAVAILABLE");
  expect(error.message).toBe(
    "engine some requires the package no-such-store: npm install no-such-store",
  );
});

test("a package that fails to load gives a one-line error with the reason", async () => {
  const broken = new Error("No native build was found\nloaded from: y");
  const error = await catchLoadError("vitest", () => Promise.reject(broken));
  expect(error.code).toBe("ENGINE_UNAVAILABLE");
  expect(error.message).toContain("cannot load the package vitest: No native build was found");
  expect(error.message).not.toContain("\n");
});

test("versions come from the package's own package.json", () => {
  expect(readInstalledVersion("vitest")).toMatch(/^\d+\.\d+\.\d+/);
  expect(readInstalledVersion("commander")).toMatch(/^\d+\.\d+\.\d+/);
  expect(readInstalledVersion("no-such-store")).toBe("not installed");
});

test("missing CPU instructions give a one-line error instead of a crash", () => {
  const check = (cpuInfo: string) => () =>
    checkCpuInstructions("some", "some-store", ["avx2", "bmi2"], cpuInfo);
  expect(check("processor\t: 0\nflags\t\t: fpu sse2 avx bmi2\n")).toThrow(
    expect.objectContaining({
      code: "ENGINE_UNAVAILABLE",
      message:
        "engine some: the package some-store requires AVX2, which this processor does not " +
        "support; use another engine or machine",
    }),
  );
  expect(check("flags\t\t: fpu avx avx2 bmi1 bmi2\n")).not.toThrow();
  // On ARM, /proc/cpuinfo has no `flags` line, and on macOS the file does not exist.
  expect(check("Features\t: fp asimd crc32\n")).not.toThrow();
  expect(check("")).not.toThrow();
});

test("a package without a binary for this platform is not recommended for installation", () => {
  const check = (name: string, platform: string) => () =>
    checkPrebuilt("some", name, ["darwin-arm64", "linux-x64"], platform);
  expect(check("no-such-store", "linux-arm64")).toThrow(
    expect.objectContaining({
      code: "ENGINE_UNAVAILABLE",
      message:
        "engine some: the package no-such-store has no binary for linux-arm64, " +
        "only for darwin-arm64 and linux-x64; use another engine or machine",
    }),
  );
  expect(check("no-such-store", "linux-x64")).not.toThrow();
  // An installed package is accepted, because the user may have compiled it.
  expect(check("vitest", "linux-arm64")).not.toThrow();
});

const PREBUILDS = `${ROCKSDB_PACKAGE}/prebuilds`;
test.skipIf(!fs.existsSync(PREBUILDS))(
  "ROCKSDB_PLATFORMS matches the package's prebuilt binaries (needs rocksdb)",
  () => {
    expect(fs.readdirSync(PREBUILDS).sort()).toEqual(ROCKSDB_PLATFORMS);
  },
);
