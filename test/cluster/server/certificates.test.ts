// Certificates as their owners make them, and as verifiers take them.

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

function certs(...words: string[]) {
  return cli("certs", ...words, "--dir", dir);
}

function read(name: string): X509Certificate {
  return new X509Certificate(fs.readFileSync(path.join(dir, name), "utf8"));
}

function daysOf({ notBefore, notAfter }: X509Certificate): number {
  // It begins a day before it is made.
  return Math.round((notAfter.getTime() - notBefore.getTime()) / DAY_MS) - 1;
}

describe("a certificate", () => {
  test("holds for a year, and its authority for ten, unless told", async () => {
    expect(await certs("node", "n1", "--hosts", "10.0.0.1")).toMatchObject({ exit: 0, err: "" });
    expect([daysOf(read("ca.pem")), daysOf(read("n1.pem"))]).toEqual([3650, 365]);
  });

  test("does not outlive its authority, and says when that ends first", async () => {
    const { exit, err } = await certs("client", "alice", "--authority-days", "30");
    const { notAfter } = read("ca.pem");
    expect(exit).toBe(0);
    expect(err).toContain(`alice.pem ends on ${notAfter.toISOString().slice(0, 10)}, before`);
    expect(read("alice.pem").notAfter).toEqual(notAfter);
  });

  test("is not made by an authority that has ended", async () => {
    const authority = await createAuthority("c", Date.UTC(2020, 0, 1), 1);
    fs.writeFileSync(path.join(dir, "ca.pem"), authority.cert);
    fs.writeFileSync(path.join(dir, "ca-key.pem"), authority.key);
    const { exit, err } = await certs("client", "alice");
    expect(exit).toBe(64);
    expect(err).toContain("ca.pem has ended on 2020-01-02: make a new authority");
    expect(fs.existsSync(path.join(dir, "alice.pem"))).toBe(false);
  });

  test("names its key, and that of its authority as the authority does", async () => {
    const authority = await createAuthority("c", 0, 1);
    const made = new X509Certificate((await signCredential(authority, ALICE, 0, 1)).cert);
    const idOf = (it: X509Certificate) => it.getExtension(SubjectKeyIdentifierExtension)?.keyId;
    const ofAuthority = idOf(new X509Certificate(authority.cert));
    expect(ofAuthority).toMatch(/^[0-9a-f]{40}$/);
    expect(made.getExtension(AuthorityKeyIdentifierExtension)?.keyId).toBe(ofAuthority);
    expect(idOf(made)).not.toBe(ofAuthority);
  });
});
