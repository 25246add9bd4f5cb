// The cluster's page from the view of a single node, for its `http` setting.

import type { NodePageSource } from "../../../cluster/server/http.ts";
import type { NodeConfig } from "../../../cluster/server/node-config.ts";
import type { Routes } from "../../../cluster/server/routes.ts";
import type { RealRuntimeDeps } from "../../stores/cluster/real-runtime.ts";
import { findClusterAccess } from "./key.ts";
import { createPageRoutes } from "./page.ts";
import type { NodeReport } from "./view.ts";

export function createNodePage(
  deps: RealRuntimeDeps,
  config: NodeConfig,
  source: NodePageSource,
): Routes {
  return createPageRoutes(deps, findClusterAccess(config), async () => {
    const status = await source.status();
    const reply = { status, atMs: deps.clock.now() / 1e6 };
    const reports = new Map<string, NodeReport>();
    for (const { id, address, isUp } of [...status.members, ...status.joining]) {
      reports.set(id, { state: isUp ? "up" : "down", address });
    }
    reports.set(config.id, { state: "up", address: source.address, reply });
    const { keyspaces, id: viewer } = config;
    return { ownership: source.ownership(), keyspaces, reports, viewer };
  });
}
