import { defineConformanceTests } from "./engine-tests.ts";

await defineConformanceTests("leveldb", [
  "supports.durability does not include memory",
  "supports.verifiesReads is false",
  "supports.verify is false",
  "supports.checkpoint is false",
]);
