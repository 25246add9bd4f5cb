import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client, credentials, Metadata } from "@grpc/grpc-js";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { etcdKind } from "../../../../../bench/addons/databases/etcd/etcd.ts";
import type { StoreUse } from "../../../../../bench/addons/databases/served-store.ts";
import { parseStoreAddress } from "../../../../../bench/addons/databases/store-kinds.ts";
import { hasProgram } from "../../../../skips/skips.ts";
import { reservePort } from "../../../../support/free-port.ts";
import { startServer, stopServers } from "../../../../support/server-process.ts";
import { defineStoreTests } from "../store-cases.ts";

// A store's `promise` is its consistency guarantee for reads, and `keepsWrites` is whether it
// guarantees that no fault loses an acknowledged write. `claim()` marks a key space as owned by
// ringbench.

/** The default connection options: the key space, and the read and write consistency levels. */
const USE: StoreUse = {
  space: "case",
  read: "linearizable",
  write: "quorum",
  clients: 1,
  scans: false,
};

describe.skipIf(!hasProgram(process.env, ["etcd"]))("the etcd store (needs etcd)", () => {
  const dir = mkdtempSync(join(tmpdir(), "ringbench-etcd-"));
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  afterAll(stopServers);

  /** Starts a new etcd server, and resolves to its port. */
  const start = async (scheme: "http" | "https", ...more: string[]): Promise<number> => {
    const port = await reservePort();
    const peerPort = await reservePort();
    const url = `${scheme}://127.0.0.1:${port}`;
    const clientUrls = ["--listen-client-urls", url, "--advertise-client-urls", url];
    const peers = ["--listen-peer-urls", `http://127.0.0.1:${peerPort}`];
    const data = ["--data-dir", join(dir, `${port}`), "--unsafe-no-fsync"];
    await startServer("etcd", [...data, ...clientUrls, ...peers, ...more], port);
    return port;
  };
  let port = 0;
  const connect = (use: Partial<StoreUse> = {}, at = `etcd://127.0.0.1:${port}`) => {
    return etcdKind.connect(new URL(at), { ...USE, ...use });
  };

  beforeAll(async () => {
    port = await start("http");
  });

  defineStoreTests({
    connect,
    writeForeignData: async (space) => {
      const other = await connect({ space });
      await other.clients[0]!.put(new Uint8Array([1]), new Uint8Array([1]));
      await other.close();
    },
  });

  test("clearing a key space leaves the adjacent key spaces intact", async () => {
    const stores = await Promise.all(["a", "a-b", "b"].map((space) => connect({ space })));
    for (const { clients } of stores) await clients[0]!.put(Buffer.from("k"), Buffer.from("v"));
    await stores[0]!.clear();
    const found = stores.map(({ clients }) => clients[0]!.get(Buffer.from("k")));
    expect((await Promise.all(found)).map(({ values }) => values.length)).toEqual([0, 1, 1]);
    for (const store of stores) {
      await store.clear();
      await store.close();
    }
  });

  test("serializable reads are eventually consistent, but fresh on one member", async () => {
    const store = await connect({ read: "serializable" });
    expect(store).toMatchObject({ copies: 1, durability: "group", promise: "eventual" });
    expect(store.keepsWrites).toBe(true);
    expect(store.version).toMatch(/^etcd 3\.\d+\.\d+/);
    await store.clients[0]!.put(Buffer.from("k"), Buffer.from("v"));
    expect((await store.clients[0]!.get(Buffer.from("k"))).values).toEqual([Buffer.from("v")]);
    await store.clear();
    await store.close();
  });

  test("an unreachable address and an untrusted certificate give one-line errors", async () => {
    await expect(connect({}, `etcd://127.0.0.1:${await reservePort()}`)).rejects.toMatchObject({
      code: "STORE_UNREACHABLE",
      message: expect.stringMatching(/^127\.0\.0\.1:\d+: No connection established; check .*$/),
    });
    const secured = await start("https", "--auto-tls");
    await expect(connect({}, `etcds://127.0.0.1:${secured}`)).rejects.toMatchObject({
      code: "STORE_CERTIFICATE",
      message: expect.stringMatching(/^127\.0\.0\.1:\d+: self-signed certificate; set .*$/),
    });
  });

  test("a full store rejects writes with STORE_FULL, and still serves reads", async () => {
    const full = await start("http", "--quota-backend-bytes", "100000");
    const store = await connect({}, `etcd://127.0.0.1:${full}`);
    const [client] = store.clients;
    const fill = async () => {
      for (let i = 0; i < 10_000; i++) await client!.put(Buffer.from("k"), Buffer.alloc(10_000));
    };
    await expect(fill()).rejects.toMatchObject({ code: "STORE_FULL" });
    expect((await client!.get(Buffer.from("other"))).values).toEqual([]);
    await store.close();
  });

  test("a value that is too large for the server ends the run, with advice", async () => {
    const small = await start("http", "--max-request-bytes", "2000");
    for (const [at, bytes] of [
      [port, 1.5 * 2 ** 20],
      [port, 8 * 2 ** 20],
      [small, 2000],
    ] as const) {
      const store = await connect({}, `etcd://127.0.0.1:${at}`);
      const [client] = store.clients;
      await expect(client!.put(Buffer.from("k"), Buffer.alloc(bytes))).rejects.toMatchObject({
        code: "STORE_UNSUPPORTED",
        message: expect.stringMatching(/; use smaller values, or raise --max-request-bytes/),
      });
      expect(client!.isFatal("STORE_UNSUPPORTED")).toBe(true);
      await store.clear();
      await store.close();
    }
  });

  test("a password in an address without a user name is ignored", async () => {
    const store = await connect({}, `etcd://:secret@127.0.0.1:${port}`);
    expect(await store.owner()).toBe("nobody");
    await store.close();
  });

  test("an expired token is renewed, and all rejected requests are retried", async () => {
    const authPort = await start("http");
    const expireTokens = await enableAuthentication(authPort);
    vi.stubEnv("RINGBENCH_STORE_PASSWORD", "p@ss");
    const { url } = await parseStoreAddress(`etcd://root@127.0.0.1:${authPort}`);
    vi.unstubAllEnvs();
    const store = await etcdKind.connect(url, USE);
    const [client] = store.clients;
    for (let round = 0; round < 3; round++) {
      await client!.put(Buffer.from("k"), Buffer.from(`${round}`));
      await expireTokens();
      const reads = Array.from({ length: 20 }, () => client!.get(Buffer.from("k")));
      for (const { values } of await Promise.all(reads)) expect(String(values)).toBe(`${round}`);
    }
    await store.clear();
    await store.close();
  });

  test("with authentication, a bad login is rejected without showing the password", async () => {
    const authPort = await start("http");
    await enableAuthentication(authPort);
    const endpoint = `127.0.0.1:${authPort}`;
    const store = await connect({}, `etcd://root:p%40ss@${endpoint}`);
    await store.claim();
    expect(await store.owner()).toBe("ringbench");
    await store.close();
    for (const login of ["root:secret@", "nobody:secret@", ""]) {
      const refused = connect({}, `etcd://${login}${endpoint}`).then((open) => open.owner());
      await expect(refused).rejects.toMatchObject({
        code: "STORE_PASSWORD",
        message: expect.not.stringMatching("secret"),
      });
    }
    await expect(connect({}, `etcd://me:100%secret@${endpoint}`)).rejects.toMatchObject({
      code: "STORE_ADDRESS",
      message: expect.not.stringMatching("secret"),
    });
  });
});

/**
 * Enables authentication for the user root, with the password "p@ss". Resolves to a function that
 * invalidates root's tokens, as expiry would, by setting the same password again.
 */
async function enableAuthentication(port: number): Promise<() => Promise<void>> {
  const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
  const metadata = new Metadata();
  // Each of these protobuf messages consists of short strings in fields 1, 2 and so on.
  const encode = (texts: readonly string[]) => {
    return Buffer.concat(
      texts.map((text, i) => Buffer.from([(i + 1) * 8 + 2, text.length, ...Buffer.from(text)])),
    );
  };
  const callAuth = (name: string, ...texts: string[]) => {
    return new Promise<string>((resolve, reject) => {
      const path = `/etcdserverpb.Auth/${name}`;
      client.makeUnaryRequest(path, encode, String, texts, metadata, (error, response) => {
        if (error === null) resolve(response!);
        else reject(error);
      });
    });
  };
  await callAuth("UserAdd", "root", "p@ss");
  await callAuth("UserGrantRole", "root", "root");
  await callAuth("AuthEnable");
  return async () => {
    metadata.remove("token");
    const [token] = /[a-zA-Z]{16}\.\d+/.exec(await callAuth("Authenticate", "root", "p@ss"))!;
    metadata.set("token", token);
    await callAuth("UserChangePassword", "root", "p@ss");
  };
}
