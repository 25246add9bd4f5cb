// The fields that name a running cluster, and the certificate for it.

import type { Field } from "./fields.ts";

/** An environment variable, since other users of a machine can see the arguments of a process. */
export const TOKEN_VARIABLE = "RINGBENCH_TOKEN";

/** @param otherwise describes the default in the help */
export function declareAddressFields(otherwise: string): Field[] {
  return [
    {
      flag: "--cluster <host:port,...>",
      text: `addresses of running nodes, optionally as NAME@HOST:PORT (default: ${otherwise})`,
    },
    {
      flag: "--tls <ca,cert,key>",
      text: `PEM files, as \`certs client\` makes them; a token: ${TOKEN_VARIABLE}`,
    },
  ];
}
