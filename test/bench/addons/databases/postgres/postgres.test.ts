import { execFileSync } from "node:child_process";
import { chownSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import pg from "pg";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { postgresKind } from "../../../../../bench/addons/databases/postgres/postgres.ts";
import type { ServedStore, StoreUse } from "../../../../../bench/addons/databases/served-store.ts";
import { createAuthority, signCredential } from "../../../../../cluster/server/certificates.ts";
import { wallClockMs } from "../../../../../engines/storage/machine.ts";
import { findPostgresFolder } from "../../../../skips/skips.ts";
import { reservePort } from "../../../../support/free-port.ts";
import { startServer, stopServers } from "../../../../support/server-process.ts";
import { defineStoreTests } from "../store-cases.ts";

// A store's `promise` is its consistency guarantee for reads, and `keepsWrites` is whether it
// guarantees that no fault loses an acknowledged write. `claim()` creates its table.

/** The default connection options: the key space, and the read and write consistency levels. */
const USE: StoreUse = { space: "case", read: "primary", write: "on", clients: 1, scans: false };
const KEY = Buffer.from("k");
const RELOAD = "SELECT pg_reload_conf()";
const PASSWORD = "p@ss/word";
/** The server refuses to run as root, so in that case it runs as the Linux user `nobody`. */
const USER = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};

describe.skipIf(findPostgresFolder() === undefined)(
  "the PostgreSQL store (needs PostgreSQL)",
  () => {
    const programs = findPostgresFolder()!;
    const dir = mkdtempSync(join(tmpdir(), "ringbench-postgres-"));
    let port = 0;
    /** The certificate of the authority that signed the server's certificate. */
    let authority = "";

    const chownToServerUser = (path: string) => USER.uid && chownSync(path, USER.uid, USER.gid);
    /** Writes a file that only the server may read. */
    const write = (name: string, text: string): string => {
      const path = join(dir, name);
      writeFileSync(path, text, { mode: 0o600 });
      chownToServerUser(path);
      return path;
    };
    const run = (program: string, ...args: string[]) => {
      const env = { ...process.env, PGPASSWORD: PASSWORD };
      execFileSync(join(programs, program), args, { ...USER, env, cwd: dir, stdio: "pipe" });
    };
    const serve = (data: string, at: number, ...more: string[]) => {
      const args = ["-D", join(dir, data), "-p", `${at}`, "-k", "", "-h", "127.0.0.1", ...more];
      return startServer(join(programs, "postgres"), args, at, USER);
    };
    const formatAddress = (at: number, password = PASSWORD) => {
      return `postgres://me:${encodeURIComponent(password)}@127.0.0.1:${at}/postgres`;
    };
    const connect = (use: Partial<StoreUse> = {}, address = formatAddress(port)) => {
      return postgresKind.connect(new URL(address), { ...USE, ...use });
    };
    const runSql = async (...statements: string[]) => {
      const other = new pg.Client(formatAddress(port));
      await other.connect();
      for (const statement of statements) await other.query(statement);
      await other.end();
    };
    const withTable = async (
      use: Partial<StoreUse>,
      work: (store: ServedStore) => Promise<void>,
      address?: string,
    ) => {
      const store = await connect(use, address);
      await store.claim();
      try {
        await work(store);
      } finally {
        await store.clear();
        await store.close();
      }
    };
    /** Reconnects until the store satisfies the condition. */
    const waitForStore = async (condition: (store: ServedStore) => boolean) => {
      for (let isDone = false; !isDone;) {
        const store = await connect().catch((error) => {
          if (error.code !== "STORE_UNREACHABLE") throw error;
        });
        isDone = store !== undefined && condition(store);
        await store?.close();
      }
    };

    beforeAll(async () => {
      chownToServerUser(dir);
      const login = ["-U", "me", "-A", "scram-sha-256", "--pwfile", write("password", PASSWORD)];
      run("initdb", "-D", join(dir, "primary"), "--no-sync", "--locale=C", "-E", "UTF8", ...login);
      const issuer = await createAuthority("case", wallClockMs(), 1);
      authority = issuer.cert;
      const subject = { name: "server", role: "node", hosts: ["127.0.0.1"] };
      const { cert, key } = await signCredential(issuer, subject, wallClockMs(), 1);
      const files = [`ssl_cert_file=${write("cert", cert)}`, `ssl_key_file=${write("key", key)}`];
      port = await reservePort();
      await serve("primary", port, ...["ssl=on", ...files].flatMap((setting) => ["-c", setting]));
      await waitForStore(() => true);
    });
    afterAll(() => rmSync(dir, { recursive: true, force: true }));
    afterAll(stopServers);

    defineStoreTests({
      connect,
      writeForeignData: (space) =>
        runSql(`CREATE TABLE "ringbench_${space}" (key bytea, value bytea)`),
      missingFeatures: ["without expiry"],
    });

    test("the write level is reported, and determines the durability", async () => {
      const store = await connect();
      expect(store).toMatchObject({
        copies: 1,
        durability: "group",
        promise: "fresh until failover",
      });
      expect(store.version).toMatch(/^PostgreSQL [\d.]+$/);
      await store.close();
      await withTable({ write: "off" }, async ({ durability, notes, clients }) => {
        expect(durability).toBe("memory");
        expect(notes).toContain("synchronous_commit off: a crash loses the most recent writes");
        await clients[0]!.put(KEY, KEY);
      });
      await expect(connect({ write: "remote_apply" })).rejects.toMatchObject({
        code: "STORE_LEVEL",
      });
    });

    test("with fsync off, a warning describes the risk of a machine crash", async () => {
      const settings = (fsync: string) => [`ALTER SYSTEM SET fsync = ${fsync}`, RELOAD];
      await runSql(...settings("off"));
      await waitForStore(({ durability }) => durability === "os");
      const store = await connect();
      expect(store.warnings).toEqual([expect.stringMatching(/fsync=off, .* the entire database$/)]);
      expect(store.notes).toContain(store.warnings![0]);
      await store.close();
      await runSql(...settings("on"));
      await waitForStore(({ durability }) => durability === "group");
    });

    test("a driver without pipelining works, with a warning", async () => {
      class ClientWithoutPipelining extends pg.Client {
        constructor(settings: pg.ClientConfig) {
          super({ ...settings, pipeline: false });
        }
      }
      const OriginalClient = pg.Client;
      pg.Client = ClientWithoutPipelining;
      await withTable({ clients: 100 }, async ({ clients, warnings }) => {
        expect(warnings).toEqual([
          expect.stringMatching(/does not pipeline requests; .* pg@8\.23/),
        ]);
        await Promise.all(clients.map((client) => client.put(KEY, KEY)));
      });
      pg.Client = OriginalClient;
      const store = await connect();
      expect(store.warnings).toEqual([]);
      await store.close();
    });

    test("clients share connections if there are more than 64 clients", async () => {
      await withTable({ clients: 1000 }, async ({ clients }) => {
        expect(clients).toHaveLength(64);
        const writes = Array.from({ length: 1000 }, (_, i) => {
          return clients[i % 64]!.put(Buffer.from(`${i}`), KEY);
        });
        await Promise.all(writes);
        expect((await clients[0]!.scan(Buffer.from("0"), 2000)).entries).toHaveLength(1000);
      });
    });

    test("a lost connection is reported, and then reopened", async () => {
      await withTable({}, async ({ clients }) => {
        const [client] = clients;
        const other = new pg.Client(formatAddress(port));
        await other.connect();
        await other.query('BEGIN; LOCK TABLE "ringbench_case"');
        const waiting = client!.put(KEY, KEY);
        const ours = "FROM pg_stat_activity WHERE application_name = 'ringbench'";
        const ended = other.query(`SELECT pg_terminate_backend(pid) ${ours}`);
        await expect(waiting).rejects.toMatchObject({ code: "STORE_LOST" });
        await ended;
        await other.end();
        await client!.put(KEY, KEY);
        expect((await client!.get(KEY)).values).toEqual([KEY]);
      });
    });

    test("a full disk ends the run", async () => {
      await withTable({}, async ({ clients }) => {
        await runSql(
          `CREATE FUNCTION fill() RETURNS trigger LANGUAGE plpgsql AS
           $$ BEGIN RAISE 'could not extend file' USING ERRCODE = '53100'; END $$`,
          'CREATE TRIGGER full_disk BEFORE INSERT ON "ringbench_case" EXECUTE FUNCTION fill()',
        );
        const refused = clients[0]!.put(KEY, KEY);
        await expect(refused).rejects.toMatchObject({ code: "STORE_FULL" });
        expect(clients[0]!.isFatal("STORE_FULL")).toBe(true);
      });
    });

    test("a failed connection gives a one-line reason without the password", async () => {
      const closedPort = await reservePort();
      const cases: [string, string, RegExp][] = [
        [
          formatAddress(closedPort),
          "STORE_UNREACHABLE",
          /; check the address and that the store is running$/,
        ],
        [
          formatAddress(port, "secret"),
          "STORE_PASSWORD",
          /; specify the user name and password as postgres:.*$/,
        ],
        [
          `postgres://me@127.0.0.1:${port}/postgres`,
          "STORE_PASSWORD",
          /requires a password; specify /,
        ],
        [`${formatAddress(port)}%`, "STORE_ADDRESS", /; write % as %25 in /],
        [
          `${formatAddress(port)}s`,
          "STORE_REFUSED",
          /"postgress" does not exist; create the database/,
        ],
        [
          `${formatAddress(port)}?sslmode=require`,
          "STORE_CERTIFICATE",
          /; set NODE_EXTRA_CA_CERTS/,
        ],
      ];
      for (const [address, code, message] of cases) {
        const refused = connect({}, address);
        await expect(refused).rejects.toMatchObject({
          code,
          message: expect.stringMatching(message),
        });
        const leak = expect.stringMatching(/secret|p@ss|p%40ss|\n/);
        await expect(refused).rejects.not.toMatchObject({ message: leak });
      }
    });

    test("the query parameters of the address are applied", async () => {
      vi.stubEnv("PGPASSWORD", PASSWORD);
      const at = (parameters: string) => `postgres://me@127.0.0.1:${port}/postgres?${parameters}`;
      await runSql("CREATE SCHEMA shop");
      const query = "schema=shop&application_name=mine&options=-c%20work_mem%3D77kB";
      const store = await connect({}, at(query));
      await store.claim();
      const other = new pg.Client(formatAddress(port));
      await other.connect();
      const { rows } = await other.query(
        `SELECT schemaname,
         (SELECT count(*)::int FROM pg_stat_activity WHERE application_name = 'mine') AS clients
         FROM pg_tables WHERE tablename = 'ringbench_case'`,
      );
      await other.end();
      expect(rows).toEqual([{ schemaname: "shop", clients: 1 }]);
      await store.clear();
      await store.close();
      const rejections: [string, string, RegExp][] = [
        ["ssl=true", "STORE_CERTIFICATE", /; set NODE_EXTRA_CA_CERTS/],
        [
          "channel_binding=require",
          "STORE_PASSWORD",
          / does not offer channel binding; enable TLS/,
        ],
        ["schema=nowhere", "STORE_REFUSED", /; create the schema named in the address/],
        ["options=-c%20nothing%3D1", "STORE_REFUSED", /unrecognized configuration parameter/],
      ];
      for (const [parameter, code, message] of rejections) {
        const refused = connect({}, at(parameter)).then((opened) => {
          return opened.claim().finally(() => opened.close());
        });
        await expect(refused).rejects.toMatchObject({
          code,
          message: expect.stringMatching(message),
        });
      }
      vi.unstubAllEnvs();
    });

    test("a connection pooler is rejected, because it does not preserve settings", async () => {
      // Make all connections appear to have the same backend process, as they do behind a pooler.
      await runSql(
        "CREATE SCHEMA pooler",
        "CREATE FUNCTION pooler.pg_backend_pid() RETURNS int LANGUAGE sql AS 'SELECT 7'",
      );
      const pooled = "?options=-c%20search_path%3Dpooler,pg_catalog";
      await expect(connect({}, formatAddress(port) + pooled)).rejects.toMatchObject({
        code: "STORE_UNSUPPORTED",
        message: expect.stringMatching(/ is a connection pooler; connect to the server directly, /),
      });
    });

    test("TLS is used when requested, also with channel binding", async () => {
      vi.stubEnv("PGPASSWORD", PASSWORD);
      const defaultAuthorities = getCACertificates();
      setDefaultCACertificates([...defaultAuthorities, authority]);
      const baseAddress = `postgres://me@127.0.0.1:${port}/postgres`;
      for (const query of [
        "ssl=1",
        "sslrootcert=system",
        "sslmode=verify-full&channel_binding=require",
      ]) {
        const store = await connect({}, `${baseAddress}?${query}&application_name=secured`);
        const other = new pg.Client(formatAddress(port));
        await other.connect();
        const ours = "pg_stat_activity USING (pid) WHERE application_name = 'secured'";
        const { rows } = await other.query(`SELECT ssl FROM pg_stat_ssl JOIN ${ours}`);
        await other.end();
        await store.close();
        expect(rows).toEqual([{ ssl: true }]);
      }
      setDefaultCACertificates(defaultAuthorities);
      vi.unstubAllEnvs();
    });

    test("a synchronous standby receives every write, and rejects direct writes", async () => {
      const login = ["-h", "127.0.0.1", "-p", `${port}`, "-U", "me"];
      run("pg_basebackup", ...login, "-D", join(dir, "standby"), "-R", "-c", "fast", "--no-sync");
      const standby = await reservePort();
      await serve("standby", standby);
      await waitForStore(({ copies }) => copies === 2);
      await runSql("ALTER SYSTEM SET synchronous_standby_names = '*'", RELOAD);
      await withTable({ write: "remote_apply" }, async ({ clients, keepsWrites }) => {
        expect(keepsWrites).toBe(true);
        await clients[0]!.put(KEY, KEY);
        const reader = new pg.Client(formatAddress(standby));
        await reader.connect();
        expect((await reader.query('SELECT value FROM "ringbench_case"')).rows).toHaveLength(1);
        await reader.end();
      });
      // Unprivileged users cannot see whether a standby is synchronous.
      vi.stubEnv("PGPASSWORD", "ordinary");
      await runSql("CREATE ROLE ordinary LOGIN PASSWORD 'ordinary'", "CREATE SCHEMA ordinary");
      await runSql("GRANT ALL ON SCHEMA ordinary TO ordinary");
      for (const [write, keepsWrites] of [
        ["on", true],
        ["remote_write", true],
        ["local", false],
      ] as const) {
        await withTable(
          { write },
          async (store) => {
            expect(store).toMatchObject({
              copies: 2,
              keepsWrites,
              promise: "fresh until failover",
            });
            const loss = keepsWrites
              ? "has every acknowledged write"
              : "may be missing the most recent writes";
            expect(store.notes).toContain(
              `synchronous_commit ${write}: a promoted standby ${loss}`,
            );
            await store.clients[0]!.put(KEY, KEY);
          },
          `postgres://ordinary@127.0.0.1:${port}/postgres`,
        );
      }
      vi.unstubAllEnvs();
      const refused = connect({}, formatAddress(standby));
      await expect(refused).rejects.toMatchObject({ code: "STORE_READ_ONLY" });
      const withoutReplica = connect({ read: "replica" });
      await expect(withoutReplica).rejects.toMatchObject({
        code: "STORE_LEVEL",
        message: expect.stringMatching(
          /^the address lists no replica of [^ ]*; start a replica and add it/,
        ),
      });
      await runSql("ALTER SYSTEM SET synchronous_standby_names = 'ANY 2 (*)'", RELOAD);
      const message = expect.stringContaining(
        "standbys: 1 connected, but synchronous_commit=on waits for 2; ",
      );
      const opened = async () => (await connect()).close();
      const expectRejected = () => {
        return expect(opened()).rejects.toMatchObject({ code: "STORE_LEVEL", message });
      };
      await vi.waitFor(expectRejected, { timeout: 600_000 });
      await (await connect({ write: "local" })).close();
      await runSql("ALTER SYSTEM RESET synchronous_standby_names", RELOAD);
    });
  },
);
