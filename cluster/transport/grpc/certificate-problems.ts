// Explains why a connection with TLS has failed, if a certificate is the cause.
//
// The failure itself does not show that. grpc-js keeps only the text of an error, and Node.js drops
// a client whose certificate it rejects after the handshake, without an alert
// (`onServerSocketSecure` in lib/internal/tls/wrap.js). So a second connection finds out: it offers
// only HTTP/2, where a server that accepts the client begins with its settings (RFC 9113, 3.4).

import tls from "node:tls";

const PROBE_TIMEOUT_MS = 2000;

/** The errors of X509_verify_cert in OpenSSL for a certificate that no trusted authority signed. */
const OTHER_AUTHORITY: ReadonlySet<string> = new Set([
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  // The two authorities have the same name.
  "CERT_SIGNATURE_FAILURE",
]);

const SAME_AUTHORITY_ADVICE =
  "give both ends the same ca.pem, and certificates that `ringbench certs` has created from it";

const OWN_CERTIFICATE_REJECTED =
  "the other end rejects our certificate, which is of another authority than it trusts, or has " +
  `expired: ${SAME_AUTHORITY_ADVICE}`;

export type ProbeTarget = Pick<tls.ConnectionOptions, "secureContext" | "servername"> & {
  readonly host: string;
  readonly port: number;
};

/** Resolves to the cause and the fix, or to undefined if neither end rejects a certificate. */
export function probeCertificates(target: ProbeTarget): Promise<string | undefined> {
  const options = { rejectUnauthorized: true, ALPNProtocols: ["h2"], timeout: PROBE_TIMEOUT_MS };
  const socket = tls.connect({ ...target, ...options });
  return new Promise((resolve) => {
    const finish = (problem?: string): void => {
      resolve(problem);
      socket.destroy();
    };
    socket.on("data", () => finish());
    socket.on("timeout", () => finish());
    socket.on("error", (error) => {
      const problem = describeRejectedCertificate(socket, error.message);
      if (problem !== undefined) finish(problem);
    });
    socket.on("close", () => finish(socket.authorized ? OWN_CERTIFICATE_REJECTED : undefined));
  });
}

/** Explains the failure of a handshake at the accepting end. */
export function describeFailedHandshake(
  socket: tls.TLSSocket,
  { code, message }: NodeJS.ErrnoException,
): string {
  const problem = describeRejectedCertificate(socket);
  if (problem !== undefined || code !== "ECONNRESET") return problem ?? message;
  const cause = "the other end has closed the handshake, perhaps since it trusts another authority";
  return `${cause}: ${SAME_AUTHORITY_ADVICE}`;
}

/** Returns why this end has rejected the other's certificate, or undefined if it has not. */
function describeRejectedCertificate(socket: tls.TLSSocket, reason?: string): string | undefined {
  // Despite its declared type, this is the code of the error.
  const code = String(socket.authorizationError ?? "");
  if (code === "") return undefined;
  const subject = "the certificate of the other end";
  if (OTHER_AUTHORITY.has(code)) {
    return `${subject} is of another authority than ours (${code}): ${SAME_AUTHORITY_ADVICE}`;
  }
  const advice = "check the clocks, or create a new one with `ringbench certs`";
  return `${subject} is not valid (${reason ?? code}): ${advice}`;
}
