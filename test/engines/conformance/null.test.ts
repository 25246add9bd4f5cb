import { defineConformanceTests } from "./engine-tests.ts";

await defineConformanceTests("null", ["supports.persistent is false"]);
