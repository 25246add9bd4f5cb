// The faults of nodes that are up, for the headlines of `cluster status` and of the cluster's page.

import type { WrongClock } from "../../cluster/membership/clock-watch.ts";
import type { StatusResponse } from "../../cluster/transport/grpc/admin-service.ts";

/** Returns each wrong clock that any node reports, once. */
export function listWrongClocks(statuses: readonly StatusResponse[]): WrongClock[] {
  const all = statuses.flatMap(({ wrongClocks }) => wrongClocks);
  return [...new Map(all.map((clock) => [clock.id, clock])).values()];
}

/** Returns a short phrase for each fault. */
export function describeFaults(statuses: readonly StatusResponse[]): string[] {
  const failing = statuses.filter(({ writeFailure }) => writeFailure !== "");
  return [
    ...failing.map(({ node }) => `${node} cannot write`),
    ...listWrongClocks(statuses).map(({ id }) => `${id} has a wrong clock`),
  ].sort();
}
