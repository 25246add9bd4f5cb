// Connects to a running cluster, using the flags defined in `cluster-address.ts`.

import {
  type Connection,
  type ConnectOptions,
  connect,
} from "../../../cluster/transport/grpc/connect.ts";
import { createClientRuntime } from "../../stores/cluster/real-runtime.ts";
import { readClientCredentials } from "../../targets/credentials.ts";
import type { CliContext } from "../context.ts";
import { type AddressFlags, readClusterAddresses } from "./cluster-address.ts";

/** Rejects with the errors of `connect`, and with UsageError. */
export function connectToCluster(
  context: CliContext,
  flags: AddressFlags,
  onPeer?: ConnectOptions["onPeer"],
): Promise<Connection> {
  const runtime = createClientRuntime(`client-${process.pid}`, context);
  const addresses = readClusterAddresses(flags);
  return connect(runtime, {
    addresses,
    ...readClientCredentials(flags),
    ...(onPeer && { onPeer }),
  });
}
