// A small certificate authority for development, which the nodes and clients of one cluster trust.

import "reflect-metadata";
import { webcrypto } from "node:crypto";
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  cryptoProvider,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  PemConverter,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from "@peculiar/x509";
import { NODE_ROLE } from "../transport/grpc/access.ts";
import { NODE_HOST } from "../transport/grpc/dial.ts";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;
const DAY_MS = 86_400_000;

cryptoProvider.set(webcrypto as Crypto);

/** A certificate and its private key, both in PEM format. */
export interface Credential {
  readonly cert: string;
  readonly key: string;
}

export async function createAuthority(cluster: string, nowMs: number, days: number) {
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const certificate = await X509CertificateGenerator.createSelfSigned({
    name: `CN=${cluster} development authority`,
    ...computeValidity(nowMs, days),
    signingAlgorithm: ALGORITHM,
    keys: keys as webcrypto.CryptoKeyPair,
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { cert: certificate.toString("pem"), key: await exportKeyAsPem(keys.privateKey) };
}

/** Returns the time at which a certificate expires, in ms since 1970. */
export function getCertificateExpiryMs(cert: string): number {
  return new X509Certificate(cert).notAfter.getTime();
}

/**
 * Issues a certificate that is valid for `days`, but no longer than the authority's certificate.
 *
 * @param hosts the host names and IP addresses of the node
 */
export async function signCredential(
  authority: Credential,
  {
    name,
    role,
    hosts,
  }: { readonly name: string; readonly role: string; readonly hosts: readonly string[] },
  nowMs: number,
  days: number,
): Promise<Credential> {
  const names = role === NODE_ROLE ? [NODE_HOST, ...hosts] : [];
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const der = PemConverter.decodeFirst(authority.key);
  const signingKey = await webcrypto.subtle.importKey("pkcs8", der, ALGORITHM, false, ["sign"]);
  const issuer = new X509Certificate(authority.cert);
  const { notBefore, notAfter } = computeValidity(nowMs, days);
  const certificate = await X509CertificateGenerator.create({
    subject: `CN=${name}, OU=${role}`,
    issuer: issuer.subject,
    notBefore,
    notAfter: new Date(Math.min(notAfter.getTime(), issuer.notAfter.getTime())),
    signingAlgorithm: ALGORITHM,
    publicKey: keys.publicKey,
    signingKey,
    extensions: [
      new ExtendedKeyUsageExtension([ExtendedKeyUsage.clientAuth, ExtendedKeyUsage.serverAuth]),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
      await createAuthorityKeyIdentifier(issuer),
      ...(names.length === 0
        ? []
        : [new SubjectAlternativeNameExtension(names.map(toSubjectAltName))]),
    ],
  });
  return { cert: certificate.toString("pem"), key: await exportKeyAsPem(keys.privateKey) };
}

/** Returns the key identifier in the authority's certificate, or else one derived from its key. */
async function createAuthorityKeyIdentifier(
  issuer: X509Certificate,
): Promise<AuthorityKeyIdentifierExtension> {
  const subjectKeyId = issuer.getExtension(SubjectKeyIdentifierExtension);
  return subjectKeyId === null
    ? AuthorityKeyIdentifierExtension.create(issuer.publicKey)
    : new AuthorityKeyIdentifierExtension(subjectKeyId.keyId);
}

function toSubjectAltName(value: string) {
  return { type: /^[\d.]+$|:/.test(value) ? "ip" : "dns", value } as const;
}

/** Returns a validity period that starts a day early, because machines' clocks may differ. */
function computeValidity(nowMs: number, days: number) {
  return { notBefore: new Date(nowMs - DAY_MS), notAfter: new Date(nowMs + days * DAY_MS) };
}

async function exportKeyAsPem(key: CryptoKey): Promise<string> {
  return PemConverter.encode(await webcrypto.subtle.exportKey("pkcs8", key), "PRIVATE KEY");
}
