// The fields that identify a running cluster, and the credentials for connecting to it.

import type { Field } from "./fields.ts";

/**
 * The token is passed in an environment variable, since other users of a machine can see a
 * process's arguments.
 */
export const TOKEN_VARIABLE = "RINGBENCH_TOKEN";

/** @param defaultText describes the default in the help */
export function declareAddressFields(defaultText: string): Field[] {
  return [
    {
      flag: "--cluster <host:port,...>",
      text: `addresses of running nodes, optionally as NAME@HOST:PORT (default: ${defaultText})`,
    },
    {
      flag: "--tls <ca,cert,key>",
      text: `PEM files, as created by \`certs client\`; for a token, set ${TOKEN_VARIABLE}`,
    },
  ];
}
