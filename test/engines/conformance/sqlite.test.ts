import { engineTests } from "./engine-tests.ts";

await engineTests("sqlite", [
  "supports.durability does not include memory",
  "supports.verify is false",
  "supports.verifiesReads is false",
]);
