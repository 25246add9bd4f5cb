// `--cluster`: the addresses of a running cluster. This is separate from cluster-connection.ts so
// that only commands that connect to a cluster load gRPC.

import type { Command } from "commander";
import { declareAddressFields } from "../../spec/address-fields.ts";
import { NODE_ADDRESS } from "../../stores/cluster/node-address.ts";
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
export function readClusterAddresses({
  cluster = process.env[CLUSTER_VARIABLE] ?? "",
}: AddressFlags): string[] {
  return parseAddressList(
    "--cluster",
    cluster,
    "the HOST:PORT of a node, as printed by `cluster up`",
  );
}

/** Parses a list of addresses. @throws UsageError */
export function parseAddressList(flag: string, list: string, expected = "HOST:PORT"): string[] {
  const addresses = list.split(",").map((part) => part.trim());
  const invalid = addresses.find((address) => !NODE_ADDRESS.test(address));
  if (invalid === undefined) return addresses;
  const problem =
    invalid === "" ? `${flag} is missing an address` : `invalid ${flag} address ${invalid}`;
  throw new UsageError(`${problem}: use ${expected}`);
}
