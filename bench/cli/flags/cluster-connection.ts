// Connects to a running cluster, using the flags defined in `cluster-address.ts`.

import { ChannelCredentials } from "@grpc/grpc-js";
import { createClientCredentials, type Identity } from "../../../cluster/transport/grpc/access.ts";
import {
  type Connection,
  type ConnectOptions,
  connect,
} from "../../../cluster/transport/grpc/connect.ts";
import { TOKEN_VARIABLE } from "../../spec/address-fields.ts";
import { createRuntimeWithoutNetwork } from "../../stores/real-runtime.ts";
import { readInput } from "../../system/input-file.ts";
import { UsageError } from "../../system/usage.ts";
import type { CliContext } from "../context.ts";
import { type AddressFlags, readClusterAddresses } from "./cluster-address.ts";

/** Reads the client credentials from `--tls` and the token variable. @throws UsageError */
export function readClientCredentials({ tls }: AddressFlags) {
  const token = process.env[TOKEN_VARIABLE];
  const tokenOption = token === undefined ? {} : { token };
  if (tls === undefined)
    return { credentials: ChannelCredentials.createInsecure(), ...tokenOption };
  const identity = readTlsIdentity(tls);
  try {
    return { credentials: createClientCredentials(identity), ...tokenOption };
  } catch (error) {
    const advice = "name the authority, the certificate and its key, in this order";
    throw new UsageError(`cannot use --tls ${tls} (${(error as Error).message}); ${advice}`);
  }
}

/** Reads the files of `--tls`. @throws UsageError */
export function readTlsIdentity(tls: string): Identity {
  const files = tls.split(",");
  if (files.length !== 3)
    throw new UsageError(`--tls requires three files (ca,cert,key), got ${tls}`);
  const [ca, cert, key] = files.map((file) => readInput(file));
  return { ca: ca!, cert: cert!, key: key! };
}

/** Rejects with the errors of `connect`, and with UsageError. */
export function connectToCluster(
  context: CliContext,
  flags: AddressFlags,
  onPeer?: ConnectOptions["onPeer"],
): Promise<Connection> {
  const runtime = createRuntimeWithoutNetwork(`client-${process.pid}`, context);
  const addresses = readClusterAddresses(flags);
  // `turns` schedules work for a later tick of the event loop.
  return connect(
    { ...runtime, turns: context.timer },
    { addresses, ...readClientCredentials(flags), ...(onPeer && { onPeer }) },
  );
}
