// The certificates that `ringbench certs` creates: their validity periods and key identifiers.

import "reflect-metadata";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import {
  AuthorityKeyIdentifierExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
} from "@peculiar/x509";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { createAuthority, signCredential } from "../../../cluster/server/certificates.ts";
import { cli } from "../../bench/cli/run-cli.ts";

const DAY_MS = 86_400_000;
const ALICE = { name: "alice", role: "read", hosts: [] };

let dir = "";

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-certs-"));
});

afterEach(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

function runCerts(...args: string[]) {
  return cli("certs", ...args, "--dir", dir);
}

function readCertificate(name: string): X509Certificate {
  return new X509Certificate(fs.readFileSync(path.join(dir, name), "utf8"));
}

function getValidityDays({ notBefore, notAfter }: X509Certificate): number {
  // A certificate is backdated by one day.
  return Math.round((notAfter.getTime() - notBefore.getTime()) / DAY_MS) - 1;
}

describe("a certificate", () => {
  test("is valid for one year by default, and its CA for ten", async () => {
    expect(await runCerts("node", "n1", "--hosts", "10.0.0.1")).toMatchObject({ exit: 0, err: "" });
    expect([
      getValidityDays(readCertificate("ca.pem")),
      getValidityDays(readCertificate("n1.pem")),
    ]).toEqual([3650, 365]);
  });

  test("does not outlive its CA, and the command warns about that", async () => {
    const { exit, err } = await runCerts("client", "alice", "--authority-days", "30");
    const { notAfter } = readCertificate("ca.pem");
    expect(exit).toBe(0);
    expect(err).toContain(`alice.pem expires on ${notAfter.toISOString().slice(0, 10)}, sooner`);
    expect(readCertificate("alice.pem").notAfter).toEqual(notAfter);
  });

  test("is not issued by an expired CA", async () => {
    const authority = await createAuthority("c", Date.UTC(2020, 0, 1), 1);
    fs.writeFileSync(path.join(dir, "ca.pem"), authority.cert);
    fs.writeFileSync(path.join(dir, "ca-key.pem"), authority.key);
    const { exit, err } = await runCerts("client", "alice");
    expect(exit).toBe(64);
    expect(err).toContain("ca.pem expired on 2020-01-02: create a new CA");
    expect(fs.existsSync(path.join(dir, "alice.pem"))).toBe(false);
  });

  test("has its own key identifier, and that of its CA", async () => {
    const authority = await createAuthority("c", 0, 1);
    const issued = new X509Certificate((await signCredential(authority, ALICE, 0, 1)).cert);
    const getKeyId = (certificate: X509Certificate) =>
      certificate.getExtension(SubjectKeyIdentifierExtension)?.keyId;
    const authorityKeyId = getKeyId(new X509Certificate(authority.cert));
    expect(authorityKeyId).toMatch(/^[0-9a-f]{40}$/);
    expect(issued.getExtension(AuthorityKeyIdentifierExtension)?.keyId).toBe(authorityKeyId);
    expect(getKeyId(issued)).not.toBe(authorityKeyId);
  });
});

describe("`certs cluster`", () => {
  test("gives each name its role, and keeps the CA's key out of the folder", async () => {
    const key = path.join(dir, "private", "key.pem");
    const names = ["--nodes", "n1,n2", "--clients", "alice,bob:admin"];
    expect(await runCerts("cluster", ...names, "--ca-key", key)).toMatchObject({ exit: 0 });
    const subjects = ["n1", "n2", "alice", "bob"].map(
      (name) => readCertificate(`${name}.pem`).subject,
    );
    expect(subjects.join("; ")).toBe(
      "CN=n1, OU=node; CN=n2, OU=node; CN=alice, OU=write; CN=bob, OU=admin",
    );
    expect([key, path.join(dir, "ca-key.pem")].map(fs.existsSync)).toEqual([true, false]);
    expect((await runCerts("client", "carol")).err).toContain("pass its file with --ca-key");
    const elsewhere = ["--dir", path.join(dir, "other"), "--ca-key", key];
    expect((await cli("certs", "client", "carol", ...elsewhere)).err).toContain(
      `${key} exists, but`,
    );
  });

  test.each(["n1,n1", "n1,ca", "n1,n1-key", "n1,../n2"])("writes nothing for %s", async (nodes) => {
    expect(await runCerts("cluster", "--nodes", nodes)).toMatchObject({ exit: 64 });
    expect(fs.readdirSync(dir)).toEqual([]);
  });
});
