// Gives a sampled function its name, its file and its layer.

import path from "node:path";
import { fileURLToPath } from "node:url";
import type { Layer } from "../../../reports/model/explanation.ts";
import { type CallFrame, type CpuProfile, SYNC_CALL } from "./cpu-profile.ts";

export interface Folders {
  readonly workingDir: string;
  /** The folder that contains ringbench's package.json. */
  readonly packageDir: string;
  /** The real paths of a workload file and its imports, which are part of the harness. */
  readonly workloadFiles?: readonly string[] | undefined;
}

export interface Origin {
  readonly name: string;
  readonly file?: string;
  readonly line?: number;
  /** Absent for code that takes the layer of its nearest caller. */
  readonly layer?: Layer;
}

const LAYER_BY_FOLDER: ReadonlyMap<string, Layer> = new Map([
  ["bench", "harness"],
  ["workloads", "harness"],
  ["reports", "harness"],
  ["engines", "engine"],
  ["cluster", "cluster"],
]);

const GRPC_FILE = /\/node_modules\/(?:@grpc|@?protobufjs)\//;

const EXPLAINER_FILE = /\/bench\/addons\/explain\/[\w-]+\.[jt]s$/;
/** This file wraps the sync functions of node:fs while a profiled run lasts. */
const PROBES_FILE = /\/bench\/addons\/explain\/pause-probes\.[jt]s$/;

const CLIENT_POOL_FILE = /\/bench\/measure\/native\/client-pool\.[jt]s$/;

/** The functions of this file that give access to the clock and the event loop, for every layer. */
const MACHINE_FILE = /^engines\/storage\/machine\.[jt]s$/;
const MACHINE_FUNCTIONS = new Set(["now", "wallClockMs", "yieldToEventLoop"]);

/**
 * A frame without a script is a C++ function, or one of the few built-ins to which V8 gives a
 * frame; only the name distinguishes them. The clock and the microtask queue are C++ functions, but
 * are used like built-ins. Names such as `get` and `set` are left out, because addons use them.
 */
const BUILT_IN_NAMES = new Set([
  ...["(regular expression)", "now", "hrtime", "hrtimeBigInt", "runMicrotasks", "enqueueMicrotask"],
  ...["sort", "toSorted", "forEach", "map", "flatMap", "filter", "reduce", "some", "every", "join"],
  ...["findIndex", "from", "stringify", "parse", "replace", "replaceAll", "split", "Promise"],
]);

/**
 * V8 gives every call of a Node-API addon the name of the addon function that was defined last
 * (https://github.com/nodejs/node/issues/59976). Only native functions that Node's own code calls
 * therefore keep their names.
 */
export function renameAddonCalls(profile: CpuProfile): CpuProfile {
  const callers = profile.nodes.filter(({ callFrame }) => !/^(?:$|node:)/.test(callFrame.url));
  const calledIds = new Set(callers.flatMap(({ children = [] }) => children));
  const nodes = profile.nodes.map((node) => {
    const { functionName: name, url, scriptId } = node.callFrame;
    const isKnown = name.startsWith("(") || BUILT_IN_NAMES.has(name) || SYNC_CALL.test(name);
    if (!calledIds.has(node.id) || url !== "" || scriptId !== "0" || isKnown) return node;
    return { ...node, callFrame: { ...node.callFrame, functionName: "(native call)" } };
  });
  return { ...profile, nodes };
}

export function isExplainerCode({ url, functionName }: CallFrame): boolean {
  // The sync probe only wraps a call that the store makes.
  return EXPLAINER_FILE.test(url) && functionName !== "timeSync";
}

/** Whether the function lends the generator's thread to native clients, to call the engine. */
export function isLendingCode({ url, functionName }: CallFrame): boolean {
  return functionName === "lend" && CLIENT_POOL_FILE.test(url);
}

export function findOrigin(frame: CallFrame, folders: Folders): Origin {
  const { url, lineNumber } = frame;
  const name = frame.functionName === "" ? "(anonymous)" : frame.functionName;
  if (url.startsWith("wasm:")) return { name: `${name} (wasm)`, layer: "native" };
  if (url.startsWith("node:")) return { name: `${name} (${url})` };
  if (url === "") {
    if (name === "(garbage collector)") return { name, layer: "gc" };
    // Code from `eval` and `new Function` has a script, but no URL.
    const isNative = frame.scriptId === "0" && !BUILT_IN_NAMES.has(name);
    return isNative ? { name, layer: "native" } : { name };
  }
  // Without a file, the time of a sync is charged to the function that asked for it.
  if (name === "timeSync" && PROBES_FILE.test(url)) return { name: "(sync probe)" };
  const file = toPath(url);
  const layer = file === undefined ? "engine" : findLayer(file, name, folders);
  return {
    name: isExplainerCode(frame) ? `${name} (only with --explain)` : name,
    file: nameFile(url, folders),
    ...(lineNumber >= 0 ? { line: lineNumber + 1 } : {}),
    ...(layer === undefined ? {} : { layer }),
  };
}

function findLayer(file: string, name: string, folders: Folders): Layer | undefined {
  const { packageDir, workloadFiles } = folders;
  if (workloadFiles?.includes(file)) return "harness";
  if (GRPC_FILE.test(file)) return "cluster";
  const ownFile = findPathInside(packageDir, file)?.replace(/^dist\//, "") ?? "";
  if (MACHINE_FILE.test(ownFile) && MACHINE_FUNCTIONS.has(name)) return undefined;
  return LAYER_BY_FOLDER.get(ownFile.split("/")[0] ?? "") ?? "engine";
}

/** Returns a name that is the same in every checkout of a project. */
export function nameFile(url: string, { workingDir, packageDir }: Folders): string {
  const file = toPath(url);
  if (file === undefined) return url;
  const ownFile = findPathInside(packageDir, file);
  const isPackage = (name: string) => `/${name}`.includes("/node_modules/");
  const localFile = findPathInside(workingDir, file);
  // A checkout may have its own node_modules or a link to another, which must not change a name.
  if (localFile !== undefined && !isPackage(localFile)) return localFile;
  if (ownFile !== undefined && !isPackage(ownFile)) return `ringbench/${ownFile}`;
  if (isPackage(file)) return file.split("/node_modules/").at(-1) ?? file;
  // The redactor shortens this path before a result is shared.
  return file;
}

function toPath(url: string): string | undefined {
  if (path.isAbsolute(url)) return url;
  try {
    return fileURLToPath(url);
  } catch {
    // Scripts such as `[worker eval]` have no file.
    return undefined;
  }
}

function findPathInside(dir: string, file: string): string | undefined {
  const relative = path.relative(dir, file);
  return `${relative}/`.startsWith("../") ? undefined : relative;
}
