// `--cluster`: the addresses of a running cluster. Only commands that connect to one load gRPC.

import type { Command } from "commander";
import { declareAddressFields } from "../../spec/address-fields.ts";
import { NODE_ADDRESS } from "../../stores/node-address.ts";
import { UsageError } from "../../system/usage.ts";

export interface AddressFlags {
  readonly cluster?: string;
  readonly tls?: string;
}

export const CLUSTER_VARIABLE = "RINGBENCH_CLUSTER";

export function addClusterAddress(command: Command): Command {
  for (const { flag, text } of declareAddressFields(CLUSTER_VARIABLE)) command.option(flag, text);
  return command;
}

/** Returns at least one address. @throws UsageError */
export function addressesOf({
  cluster = process.env[CLUSTER_VARIABLE] ?? "",
}: AddressFlags): string[] {
  return addressesIn("--cluster", cluster, "HOST:PORT of a node, as `cluster up` prints it");
}

/** Parses a list of addresses. @throws UsageError */
export function addressesIn(flag: string, list: string, wanted = "HOST:PORT"): string[] {
  const addresses = list.split(",").map((part) => part.trim());
  const wrong = addresses.find((address) => !NODE_ADDRESS.test(address));
  if (wrong === undefined) return addresses;
  const what = wrong === "" ? `${flag} is missing` : `${flag} ${wrong} is not an address`;
  throw new UsageError(`${what}: give ${wanted}`);
}
