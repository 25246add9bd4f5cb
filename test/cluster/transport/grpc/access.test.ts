import { createHash } from "node:crypto";
import { Metadata, status } from "@grpc/grpc-js";
import { describe, expect, test } from "vitest";
import { Access, type Caller, type Role } from "../../../../cluster/transport/grpc/access.ts";
import { AdminClient } from "../../../../cluster/transport/grpc/admin-client.ts";
import { connect } from "../../../../cluster/transport/grpc/connect.ts";
import { createTokenSecrets } from "../../../../cluster/transport/grpc/dial.ts";
import { createClientRuntime } from "../../server/single-node.ts";

const READ = "r".repeat(16);
const ADMIN = "a".repeat(20);
const TOKENS = `# of the team\n${READ} read\n\n${ADMIN} admin\n`;

function createCaller(
  token?: string,
  subject?: { readonly CN: string; readonly OU?: string },
): Caller {
  const metadata = new Metadata();
  if (token !== undefined) metadata.set("authorization", token);
  const sslPeerCertificate = subject && { subject };
  return { metadata, getAuthContext: () => ({ sslPeerCertificate }) } as unknown as Caller;
}

function checkAccess(access: Access, caller: Caller, role: Role): status | "allowed" {
  return access.checkRole(caller, role)?.code ?? "allowed";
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
    expect(checkAccess(access, createCaller(token), role)).toBe(expected);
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
  const createNodeCaller = (secrets: Readonly<Record<string, string>>): Caller => {
    const metadata = new Metadata();
    for (const [name, secret] of Object.entries(secrets)) metadata.set(name, secret);
    return { metadata, getAuthContext: () => ({}) };
  };
  const acceptsProof = (ownTokens: string, other: Readonly<Record<string, string>>): boolean =>
    new Access(ownTokens, false).checkNode(createNodeCaller(other), "n2") === undefined;
  /** The proofs that nodes of commit a7e8d31 send. They accept either of them. */
  const computeEarlierProofs = (tokens: string) => {
    const hash = (text: string) => createHash("sha256").update(`of a node\n${text}`).digest("hex");
    return { "ringbench-proof": hash(tokens), "ringbench-proof-of-lines": hash(TOKENS.trimEnd()) };
  };
  const EQUIVALENT_FILES = [
    TOKENS,
    TOKENS.replaceAll("\n", "\r\n"),
    TOKENS.trimEnd(),
    `${TOKENS}\n`,
  ];

  test("is accepted if the token files differ only in their line endings", () => {
    for (const tokens of EQUIVALENT_FILES)
      expect(acceptsProof(tokens, new Access(TOKENS, false).secrets)).toBe(true);
    const other = TOKENS.replace("read", "write");
    expect(acceptsProof(other, new Access(TOKENS, false).secrets)).toBe(false);
    expect(acceptsProof(TOKENS, {})).toBe(false);
  });

  test.each(EQUIVALENT_FILES)("is compatible with commit a7e8d31 for the file %j", (tokens) => {
    const { "ringbench-proof": _, ...accepted } = computeEarlierProofs(tokens);
    expect(new Access(tokens, false).secrets).toEqual(accepted);
    expect(acceptsProof(tokens, computeEarlierProofs(tokens))).toBe(true);
  });

  test("can be forged by a client only if the file has at most one token", () => {
    const canForge = (tokens: string | undefined, hasCertificates = false) =>
      new Access(tokens, hasCertificates).isProofKnownToClients;
    const singleToken = `# for all\n${READ} read\n`;
    expect([
      canForge(""),
      canForge(singleToken),
      canForge(singleToken + singleToken),
      canForge(TOKENS),
    ]).toEqual([...[true, true, true, false]]);
    expect([canForge(undefined), canForge(singleToken, true)]).toEqual([false, false]);
  });
});

describe("the token of a client", () => {
  test("is sent without its trailing line ending", () => {
    expect(createTokenSecrets(`${READ}\r\n`)).toEqual({ authorization: `Bearer ${READ}` });
  });

  test("is rejected, and not echoed in the error, if it has invalid characters", async () => {
    const token = "geheimer-schlüssel-1234";
    const expectedError = {
      code: "CLUSTER_SETTINGS",
      message: expect.not.stringMatching(/geheim|1234/),
    };
    const connecting = connect(createClientRuntime("client"), {
      addresses: ["127.0.0.1:1"],
      token,
    });
    await expect(connecting).rejects.toMatchObject(expectedError);
    const newAdmin = () => new AdminClient("127.0.0.1:1", () => 0, undefined, token);
    expect(newAdmin).toThrow(expect.objectContaining(expectedError));
  });
});

describe("access control with certificates", () => {
  const access = new Access(undefined, true);
  const createCertifiedCaller = (CN: string, OU?: string) =>
    createCaller(undefined, OU === undefined ? { CN } : { CN, OU });

  test("a client has the role in its certificate, and a node has no client role", () => {
    expect(checkAccess(access, createCertifiedCaller("alice", "write"), "write")).toBe("allowed");
    expect(checkAccess(access, createCertifiedCaller("alice", "write"), "admin")).toBe(
      status.PERMISSION_DENIED,
    );
    expect(checkAccess(access, createCertifiedCaller("n1", "node"), "read")).toBe(
      status.UNAUTHENTICATED,
    );
    expect(checkAccess(access, createCertifiedCaller("n1"), "read")).toBe(status.UNAUTHENTICATED);
    expect(checkAccess(access, createCaller(), "read")).toBe(status.UNAUTHENTICATED);
  });

  test("a node is accepted only under the name in its certificate", () => {
    expect(access.checkNode(createCertifiedCaller("n1", "node"), "n1")).toBeUndefined();
    expect(access.checkNode(createCertifiedCaller("n1", "node"), "n2")?.code).toBe(
      status.UNAUTHENTICATED,
    );
    expect(access.checkNode(createCertifiedCaller("n1", "admin"), "n1")?.code).toBe(
      status.UNAUTHENTICATED,
    );
  });
});

test("without tokens or certificates, every caller has full access", () => {
  const access = new Access(undefined, false);
  expect(checkAccess(access, createCaller(), "admin")).toBe("allowed");
  expect(access.checkNode(createCaller(), "n1")).toBeUndefined();
});
