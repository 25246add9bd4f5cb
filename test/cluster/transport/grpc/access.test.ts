import { createHash } from "node:crypto";
import { Metadata, status } from "@grpc/grpc-js";
import { describe, expect, test } from "vitest";
import { Access, type Caller, type Role } from "../../../../cluster/transport/grpc/access.ts";
import { AdminClient } from "../../../../cluster/transport/grpc/admin-client.ts";
import { connect } from "../../../../cluster/transport/grpc/connect.ts";
import { createTokenSecrets } from "../../../../cluster/transport/grpc/dial.ts";
import { clientWorld } from "../../server/alone.ts";

const READ = "r".repeat(16);
const ADMIN = "a".repeat(20);
const TOKENS = `# of the team\n${READ} read\n\n${ADMIN} admin\n`;

function caller(token?: string, subject?: { readonly CN: string; readonly OU?: string }): Caller {
  const metadata = new Metadata();
  if (token !== undefined) metadata.set("authorization", token);
  const sslPeerCertificate = subject && { subject };
  return { metadata, getAuthContext: () => ({ sslPeerCertificate }) } as unknown as Caller;
}

function verdict(access: Access, who: Caller, role: Role): status | "allowed" {
  return access.checkRole(who, role)?.code ?? "allowed";
}

describe("access control with tokens", () => {
  const access = new Access(TOKENS, false);
  test.each<[string | undefined, Role, status | "allowed"]>([
    [`Bearer ${READ}`, "read", "allowed"],
    [`Bearer ${READ}`, "write", status.PERMISSION_DENIED],
    [`Bearer ${ADMIN}`, "admin", "allowed"],
    [`Bearer ${ADMIN}`, "read", "allowed"],
    [`Bearer ${ADMIN}x`, "read", status.UNAUTHENTICATED],
    ["Bearer ", "read", status.UNAUTHENTICATED],
    [undefined, "read", status.UNAUTHENTICATED],
  ])("checks the authorization header %s against the role %s", (token, role, expected) => {
    expect(verdict(access, caller(token), role)).toBe(expected);
  });

  test("reports a malformed line of the token file by number, without its secret", () => {
    const secret = "s".repeat(30);
    for (const line of [`${secret} root`, "short read", `${secret} read write`]) {
      const make = () => new Access(`${TOKENS}${line}`, false);
      expect(make).toThrow("line 5 of the token file");
      expect(make).not.toThrow(secret);
    }
  });
});

describe("the proof of cluster membership that a node sends", () => {
  const metadataOf = (secrets: Readonly<Record<string, string>>): Caller => {
    const metadata = new Metadata();
    for (const [name, secret] of Object.entries(secrets)) metadata.set(name, secret);
    return { metadata, getAuthContext: () => ({}) };
  };
  const knows = (own: string, other: Readonly<Record<string, string>>): boolean =>
    new Access(own, false).checkNode(metadataOf(other), "n2") === undefined;
  /** Returns the proof that release 0.1.0 sends, which is the only one that it accepts. */
  const released = (tokens: string) => {
    const hash = createHash("sha256").update(`of a node\n${tokens}`);
    return { "ringbench-proof": hash.digest("hex") };
  };
  const SAME = [TOKENS, TOKENS.replaceAll("\n", "\r\n"), TOKENS.trimEnd(), `${TOKENS}\n`];

  test("is accepted if the token files differ only in their line endings", () => {
    for (const tokens of SAME) expect(knows(tokens, new Access(TOKENS, false).secrets)).toBe(true);
    const other = TOKENS.replace("read", "write");
    expect(knows(other, new Access(TOKENS, false).secrets)).toBe(false);
    expect(knows(TOKENS, {})).toBe(false);
  });

  test.each(SAME)("is compatible with release 0.1.0 for the file %j", (tokens) => {
    expect(new Access(tokens, false).secrets).toMatchObject(released(tokens));
    expect(knows(tokens, released(tokens))).toBe(true);
  });

  test("can be forged by a client only if the file has at most one token", () => {
    const canPass = (tokens: string | undefined, hasCertificates = false) =>
      new Access(tokens, hasCertificates).isProofKnownToClients;
    const one = `# for all\n${READ} read\n`;
    expect([canPass(""), canPass(one), canPass(one + one), canPass(TOKENS)]).toEqual([
      ...[true, true, true, false],
    ]);
    expect([canPass(undefined), canPass(one, true)]).toEqual([false, false]);
  });
});

describe("the token of a client", () => {
  test("is sent without its trailing line ending", () => {
    expect(createTokenSecrets(`${READ}\r\n`)).toEqual({ authorization: `Bearer ${READ}` });
  });

  test("is rejected, and not echoed in the error, if it has invalid characters", async () => {
    const token = "geheimer-schlüssel-1234";
    const refused = {
      code: "CLUSTER_SETTINGS",
      message: expect.not.stringMatching(/geheim|1234/),
    };
    const connecting = connect(clientWorld("client"), { addresses: ["127.0.0.1:1"], token });
    await expect(connecting).rejects.toMatchObject(refused);
    const newAdmin = () => new AdminClient("127.0.0.1:1", () => 0, undefined, token);
    expect(newAdmin).toThrow(expect.objectContaining(refused));
  });
});

describe("access control with certificates", () => {
  const access = new Access(undefined, true);
  const of = (CN: string, OU?: string) => caller(undefined, OU === undefined ? { CN } : { CN, OU });

  test("a client has the role in its certificate, and a node has no client role", () => {
    expect(verdict(access, of("alice", "write"), "write")).toBe("allowed");
    expect(verdict(access, of("alice", "write"), "admin")).toBe(status.PERMISSION_DENIED);
    expect(verdict(access, of("n1", "node"), "read")).toBe(status.UNAUTHENTICATED);
    expect(verdict(access, of("n1"), "read")).toBe(status.UNAUTHENTICATED);
    expect(verdict(access, caller(), "read")).toBe(status.UNAUTHENTICATED);
  });

  test("a node is accepted only under the name in its certificate", () => {
    expect(access.checkNode(of("n1", "node"), "n1")).toBeUndefined();
    expect(access.checkNode(of("n1", "node"), "n2")?.code).toBe(status.UNAUTHENTICATED);
    expect(access.checkNode(of("n1", "admin"), "n1")?.code).toBe(status.UNAUTHENTICATED);
  });
});

test("without tokens or certificates, every caller has full access", () => {
  const access = new Access(undefined, false);
  expect(verdict(access, caller(), "admin")).toBe("allowed");
  expect(access.checkNode(caller(), "n1")).toBeUndefined();
});
