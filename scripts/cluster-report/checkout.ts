// Provides the checkouts that are compared, and the modules that each one brings itself.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { tryGit } from "../../bench/methods/gate/checkout/git.ts";
import type { ClusterStoreClient } from "../../bench/stores/cluster/cluster-client.ts";
import type { connectCluster } from "../../bench/stores/cluster/connect-cluster.ts";
import type { buildNodeCommand } from "../../bench/stores/cluster/node-command.ts";
import { removeOnExit } from "../../bench/system/process/reaper.ts";
import type { openEngine } from "../../engines/public.ts";

export const THIS_CHECKOUT = fileURLToPath(new URL("../..", import.meta.url));

export interface Checkout {
  /** The title of its column. */
  readonly name: string;
  readonly dir: string;
}

/** The parts of a checkout with which its nodes are started and its client is used. */
export interface CheckoutModules {
  readonly buildNodeCommand: typeof buildNodeCommand;
  readonly connectCluster: typeof connectCluster;
  readonly ClusterStoreClient: typeof ClusterStoreClient;
  readonly openEngine: typeof openEngine;
}

const CLUSTER_MODULES = ["node-command.ts", "connect-cluster.ts", "cluster-client.ts"];

export async function loadCheckoutModules(dir: string): Promise<CheckoutModules> {
  // Older releases have these modules one folder higher.
  const folder = ["bench/stores/cluster", "bench/stores"].find((each) => {
    return fs.existsSync(path.join(dir, each));
  });
  const files = [...CLUSTER_MODULES.map((name) => `${folder}/${name}`), "engines/public.ts"];
  const urls = files.map((file) => pathToFileURL(path.join(dir, file)).href);
  return Object.assign({}, ...(await Promise.all(urls.map((url) => import(url)))));
}

/**
 * Returns the checkout in the folder `release`. If there is none, `release` is a commit, which is
 * installed under `scratchDir` unless it is already there.
 */
export function prepareCheckout(release: string, scratchDir: string): Checkout {
  if (fs.existsSync(path.join(release, "package.json"))) {
    const dir = path.resolve(release);
    return { name: findCommit(dir, "HEAD") ?? path.basename(dir), dir };
  }
  const name = findCommit(THIS_CHECKOUT, release);
  if (name === undefined) {
    throw new Error(`${release} is neither a checkout nor a commit; fetch it, or give a folder`);
  }
  const dir = path.join(scratchDir, `checkout-${name}`);
  if (fs.existsSync(dir)) return { name, dir };
  const partialDir = `${dir}.partial`;
  const archive = path.join(partialDir, "sources.tar");
  const run = (program: string, args: readonly string[], cwd: string): void => {
    execFileSync(program, args, { cwd, stdio: ["ignore", "ignore", "inherit"] });
  };
  const keep = removeOnExit({ kind: "folder", path: partialDir, parents: [] });
  fs.mkdirSync(partialDir, { recursive: true });
  run("git", ["archive", "--output", archive, name], THIS_CHECKOUT);
  run("tar", ["-xf", archive], partialDir);
  // Both checkouts run on this process's Node, and no package that a node needs has to be built.
  run("npm", ["ci", "--omit=dev", "--ignore-scripts", "--no-audit"], partialDir);
  fs.renameSync(partialDir, dir);
  keep();
  return { name, dir };
}

function findCommit(dir: string, revision: string): string | undefined {
  const args = ["rev-parse", "--short=8", "--verify", "--end-of-options", `${revision}^{commit}`];
  return tryGit("-C", dir, ...args);
}
