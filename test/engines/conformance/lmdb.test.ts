import { defineConformanceTests } from "./engine-tests.ts";

await defineConformanceTests("lmdb", [
  "supports.durability does not include memory",
  "supports.verifiesReads is false",
  "supports.verify is false",
  "supports.compact is false",
  "the engine's keys are at least 1 bytes",
  "the engine's keys are at most 1978 bytes",
]);
