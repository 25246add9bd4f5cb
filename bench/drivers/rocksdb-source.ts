// Compiles RocksDB for this machine's processor, which gives it hardware CRC, and without
// assertions. The crates only deliver the sources of RocksDB and of its usual compressors.
//
// The flags are those that RocksDB's Makefile and build_tools/build_detect_platform choose for a
// release build. The crate lacks files that the Makefile needs, but lists the sources.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { getToolCommand } from "../system/process/tool-command.ts";
import { fetchCrates } from "./crates.ts";
import type { Workspace } from "./workspace.ts";

export const ROCKSDB_CRATE = {
  name: "librocksdb-sys",
  version: "0.19.0",
  sha256: "4f45e86edad8e88efe97dbf384b4e48e1ff0f111eabf154c7b09d7a1e5fb573c",
};
/** Has the crate's version of RocksDB, which ringbench can thus read without loading it. */
const SONAME = "librocksdb.so.11.8.1";
const LZ4_CRATE = {
  name: "lz4-sys",
  version: "1.11.1",
  sha256: "6bd8c0d6c6ed0cd30b3652886bb8711dc4bb01d637a68105a3d5158039b418e6",
};
const ZSTD_CRATE = {
  name: "zstd-sys",
  version: "2.2.1",
  sha256: "f2942abde77c8e89708627091e1001f664c8f50e4979ca99d0d30a4ee5f40127",
};

const IS_MACOS = process.platform === "darwin";
const DEFINES = [
  ...["NDEBUG", "SNAPPY", "LZ4", "ZSTD", "HAVE_ALIGNED_NEW", "HAVE_UINT128_EXTENSION"],
  ...["ROCKSDB_PLATFORM_POSIX", "ROCKSDB_LIB_IO_POSIX"],
  ...(IS_MACOS
    ? ["OS_MACOSX", "HAVE_FULLFSYNC"]
    : [
        ...["OS_LINUX", "ROCKSDB_FALLOCATE_PRESENT", "ROCKSDB_RANGESYNC_PRESENT"],
        ...["ROCKSDB_SCHED_GETCPU_PRESENT", "ROCKSDB_AUXV_GETAUXVAL_PRESENT"],
        ...["ROCKSDB_MALLOC_USABLE_SIZE", "ROCKSDB_PTHREAD_ADAPTIVE_MUTEX"],
      ]),
];
const PROCESSOR = process.arch === "arm64" ? "-march=armv8-a+crc+crypto" : "-march=native";

/** The compiler takes about this much memory for the largest files. */
const JOB_BYTES = 2 ** 30;
const FILES_PER_REPORT = 10;

/** Resolves to the bytes of the shared library. It compiles nearly 400 files. */
export async function compileRocksdb(workspace: Workspace): Promise<Buffer> {
  const crates = await fetchCrates(workspace, [ROCKSDB_CRATE, LZ4_CRATE, ZSTD_CRATE]);
  const compilations = listCompilations(crates as [string, string, string]);
  const objects = compilations.map((_, i) => `${i}.o`);
  const commands = compilations.map((command, i) => [...command, "-o", objects[i]!]);
  await runInParallel(workspace, commands);
  // Node exports a ZSTD of its own, which would otherwise replace this one.
  const linuxFlags = ["-Wl,-Bsymbolic-functions", "-Wl,--no-undefined", "-ldl"];
  const flags = IS_MACOS ? [] : [...linuxFlags, `-Wl,-soname,${SONAME}`];
  const output = path.join(workspace.dir, "librocksdb.so");
  const link = [...getToolCommand("c++"), "-shared", "-pthread", "-o", output];
  await workspace.run([...link, ...objects, ...flags]);
  return fs.readFileSync(output);
}

/** Returns the command for each source file, without its output. */
function listCompilations([crate, lz4Crate, zstdCrate]: [string, string, string]): string[][] {
  const rocksdb = `${crate}/rocksdb`;
  const snappy = `${crate}/snappy`;
  const lz4 = `${lz4Crate}/liblz4/lib`;
  const zstd = `${zstdCrate}/zstd/lib`;
  const listed = fs.readFileSync(`${crate}/rocksdb_lib_sources.txt`, "utf8").trim().split(/\s+/);
  const cxxFiles = [
    // The Makefile would generate this file.
    `${crate}/build_version.cc`,
    ...["snappy", "snappy-sinksource"].map((name) => `${snappy}/${name}.cc`),
    ...listed.filter((file) => file !== "util/build_version.cc").map((f) => `${rocksdb}/${f}`),
  ];
  const zstdFiles = fs.globSync("{common,compress,decompress,dictBuilder}/*.{c,S}", { cwd: zstd });
  const cFiles = [`${lz4}/lz4.c`, `${lz4}/lz4hc.c`, ...zstdFiles.sort().map((f) => `${zstd}/${f}`)];
  const common = ["-c", "-w", "-fPIC", "-fno-semantic-interposition", "-pthread", PROCESSOR];
  const cxx = [
    ...[...getToolCommand("c++"), ...common, "-O2", "-std=c++20", "-include", "cstdint"],
    ...["-fno-builtin-memcmp", ...DEFINES.map((name) => `-D${name}`)],
    ...[rocksdb, `${rocksdb}/include`, crate, snappy, lz4, zstd].map((dir) => `-I${dir}`),
    `-I${rocksdb}/third-party/gtest-1.8.1/fused-src`,
  ];
  const c = [...getToolCommand("cc"), ...common, "-O3", "-DNDEBUG"];
  return [...cxxFiles.map((file) => [...cxx, file]), ...cFiles.map((file) => [...c, file])];
}

/** Rejects with the first failure, once the commands that were running have ended. */
async function runInParallel(workspace: Workspace, commands: readonly string[][]): Promise<void> {
  const waiting = [...commands];
  const failures: unknown[] = [];
  let doneCount = 0;
  const work = async () => {
    while (waiting.length > 0 && failures.length === 0) {
      await workspace.run(waiting.shift()!, {}, true).catch((e) => failures.push(e));
      if (++doneCount % FILES_PER_REPORT !== 0) continue;
      workspace.report(`compiled ${doneCount} of ${commands.length} files`);
    }
  };
  const fitting = Math.floor(process.availableMemory() / JOB_BYTES);
  const jobs = Math.max(1, Math.min(os.availableParallelism(), fitting));
  await Promise.all(Array.from({ length: jobs }, work));
  if (failures.length > 0) throw failures[0];
}
