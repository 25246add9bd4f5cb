import { defineConformanceTests } from "./engine-tests.ts";

await defineConformanceTests("rocksdb", [
  "supports.durability does not include memory",
  "supports.verify is false",
  "supports.checkpoint is false",
  "supports.snapshot is false",
  "supports.compact is false",
]);
