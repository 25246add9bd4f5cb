import { expect, test } from "vitest";
import { checkDefinition } from "../../../workloads/steps/definition.ts";

const run = async () => {};
const steps = { read: { run } };

test("accepts a workload with only steps, and one with all fields", () => {
  expect(checkDefinition("./a.ts", { steps })).toEqual({ steps });
  const parameters = { size: 1, mode: "a", isHot: true };
  const full = { parameters, requires: ["scan"], timeoutMs: 5, load: run, steps };
  expect(checkDefinition("./a.ts", full)).toBe(full);
});

const tooMany = Object.fromEntries(Array.from({ length: 65 }, (_, i) => [`s${i}`, { run }]));

test.each([
  [undefined, "the export `workload` must be an object with steps, got undefined"],
  [{}, "steps must be an object, got undefined"],
  [{ steps: [] }, "steps must be an object, got an array"],
  [{ steps: {} }, "steps must have 1 to 64 entries, got 0"],
  [{ steps: tooMany }, "steps must have 1 to 64 entries, got 65"],
  [{ steps, lod: run }, 'unknown field "lod"; did you mean "load"?'],
  [{ steps, load: 1 }, "load must be a function, got 1"],
  [{ steps: { read: run } }, "steps.read must be an object with run, got a function"],
  [{ steps: { read: {} } }, "steps.read.run must be an async function, got undefined"],
  [{ steps: { read: { run, weight: -1 } } }, "steps.read.weight must be a number of at least 0"],
  [{ steps: { read: { run, weight: "9" } } }, "steps.read.weight must be a number of at least 0"],
  [{ steps: { READ: { run } } }, 'the name "READ" in steps must be a lower-case letter'],
  [{ steps: { "add item": { run } } }, 'the name "add item" in steps must be'],
  [{ steps: { all: { run } } }, 'the name "all" in steps is reserved'],
  [{ steps, parameters: { size: [1] } }, "parameters.size must be a number, a string or a boolean"],
  [{ steps, parameters: { clients: 1 } }, 'the name "clients" in parameters is reserved'],
  [{ steps, requires: "scan" }, "requires must be an array"],
  [{ steps, requires: ["scans"] }, 'did you mean "scan"?'],
  [{ steps, timeoutMs: 0 }, "timeoutMs must be a number from 1 to"],
])("refuses shape %#, naming the file and the field", (exported, message) => {
  const check = () => checkDefinition("./a.ts", exported);
  expect(check).toThrow(expect.objectContaining({ code: "WORKLOAD_MODULE" }));
  expect(check).toThrow(/^\.\/a\.ts: /);
  expect(check).toThrow(message);
});
