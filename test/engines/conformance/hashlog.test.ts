import { defineConformanceTests } from "./engine-tests.ts";

await defineConformanceTests("hashlog", []);
