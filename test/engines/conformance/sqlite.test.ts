import { defineConformanceTests } from "./engine-tests.ts";

await defineConformanceTests("sqlite", [
  "supports.durability does not include memory",
  "supports.verify is false",
  "supports.verifiesReads is false",
]);
