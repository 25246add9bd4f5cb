import path from "node:path";
import { type NodeConfig, parseNodeConfig } from "../../cluster/server/node-config.ts";
import { readInput } from "../system/input-file.ts";
import { resolveDataDir, SETTINGS_NAME } from "./process-cluster.ts";

/** Returns the settings with which a node of a local cluster starts. Throws if they are invalid. */
export function readNodeConfig(dir: string, id: string): NodeConfig {
  const file = path.join(dir, id, SETTINGS_NAME);
  return { ...parseNodeConfig(readInput(file), process.env, file), dir: resolveDataDir(dir, id) };
}
