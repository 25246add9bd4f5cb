// Reads the credentials that a client presents to a cluster or an agent.

import { ChannelCredentials } from "@grpc/grpc-js";
import { createClientCredentials, type Identity } from "../../cluster/transport/grpc/access.ts";
import { TOKEN_VARIABLE } from "../spec/address-fields.ts";
import { readInput } from "../system/input/input-file.ts";
import { UsageError } from "../system/usage.ts";

/** Reads the client credentials from `--tls` and the token variable. @throws UsageError */
export function readClientCredentials({ tls }: { readonly tls?: string | undefined }) {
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
