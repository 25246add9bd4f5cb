// Assigns clients to data centres.

/** Name of the data centre in a cluster that has only one. */
export const DEFAULT_CENTRE = "dc1";

/**
 * Returns the element for a client's data centre. Clients are assigned round-robin.
 *
 * @param perCentre one element for each data centre that has clients
 */
export function selectForClient<T>(perCentre: readonly T[], client: number): T {
  return perCentre[client % perCentre.length]!;
}
