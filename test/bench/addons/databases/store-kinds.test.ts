// Goal: an address is interpreted as its provider intended, or is rejected with the correct syntax.
// These tests only parse and never connect, since part of a password could be mistaken for a host.

import { expect, test, vi } from "vitest";
import { readAddress } from "../../../../bench/addons/databases/address.ts";
import type { ServedKind } from "../../../../bench/addons/databases/served-store.ts";
import { parseStoreAddress } from "../../../../bench/addons/databases/store-kinds.ts";

test("an etcd address lists several members, even with a comma in the password", async () => {
  const { url, kind } = await parseStoreAddress("etcd://me:a,b@10.0.0.1:1,10.0.0.2:2,[::1]:3");
  expect(kind.name).toBe("etcd");
  expect(url).toMatchObject({ username: "me", password: "a,b", host: "10.0.0.1:1" });
  expect(url.searchParams.get("members")).toBe("10.0.0.2:2,[::1]:3");
});

test("a password comes from the environment if the address has none", async () => {
  vi.stubEnv("RINGBENCH_STORE_PASSWORD", "a secret/:@");
  const { url } = await parseStoreAddress("redis://me@127.0.0.1:1");
  expect(decodeURIComponent(url.password)).toBe("a secret/:@");
  const { url: own } = await parseStoreAddress("redis://me:own@127.0.0.1:1");
  expect(own.password).toBe("own");
  vi.unstubAllEnvs();
});

test.each([
  "redis://127.0.0.1:1,127.0.0.1:2",
  "etcd://127.0.0.1:1,127.0.0.1:99999",
  "etcd://127.0.0.1:1,",
  "oracle://127.0.0.1:1",
])("%s is rejected as an invalid store address", async (address) => {
  await expect(parseStoreAddress(address)).rejects.toMatchObject({ code: "STORE_ADDRESS" });
});

const getParseError = (text: string) =>
  parseStoreAddress(text).then(String, ({ message }) => message);

test.each([
  "postgres://me:p@ss/w0rd@db.example",
  "postgres://me:12/w0rd@db.example/shop?sslmode=require",
  "redis://:12?w0rd@db.example:6379",
  "rediss://default:12#w0rd@db.example",
  "etcd://me:p@ss/w0rd@a.example:1,b.example:2",
  "cassandra://me:12/w0rd@db.example",
])("%s has an ambiguous host, and is rejected without showing the password", async (address) => {
  const error = await getParseError(address);
  expect(error).toMatch(
    /:\/\/(db|a)\.example.*: an "@" after .* encode \/ as %2F, .* and @ as %40 in /,
  );
  expect(error).not.toMatch(/w0rd|p@|@ss/);
});

test("a password with special characters is parsed in full", async () => {
  const { url } = await parseStoreAddress("postgres://me:p%40ss%2Fw0rd@db.example");
  expect(url).toMatchObject({ hostname: "db.example", password: "p%40ss%2Fw0rd" });
  const { url: plain } = await parseStoreAddress("redis://:p@ss,w0rd@db.example:1/2");
  expect(plain).toMatchObject({ host: "db.example:1", password: "p%40ss,w0rd", pathname: "/2" });
});

test.each([
  "postgresql://me@ep-1-pooler.eu.example/db?sslmode=require&channel_binding=require",
  "postgres://me@a.example:6432,b.example:6432/db?target_session_attrs=read-write&ssl=true",
  "postgres://me@db.example/db?schema=public&application_name=x&options=endpoint%3Dep-1",
  "rediss://default@eu.example:6379",
  "redis://db.example/3",
  "redis-cluster://db.example:6379/0",
  "etcds://a.example,b.example:2379,c.example",
  "cassandra://a.example,b.example:9042",
  "cassandra://10.0.0.1, 10.0.0.2\n",
  "postgres://me@db.example/db?sslmode=verify-full&sslrootcert=system",
])("%s is accepted", async (address) => {
  await expect(parseStoreAddress(address)).resolves.toBeDefined();
});

test.each([
  ["redis://h?db=3", "parameter db is not supported: put .* as in redis://HOST:PORT/3"],
  ["redis://h?ssl=true", "parameter ssl is not supported: use rediss:// for TLS"],
  [
    "rediss://h?ssl_cert_reqs=none",
    "ssl_cert_reqs is not supported: certificates are always verified",
  ],
  ["redis://h?password=w0rd", "parameter password is not supported: put NAME:PASSWORD@ before"],
  ["redis://h?family=0", "parameter family is not supported: remove it"],
  ["redis:///tmp/redis.sock", "database number .* sockets are not supported"],
  ["redis-cluster://h/3", "Redis Cluster supports only database 0"],
  [
    "redis-cluster://h?tls=true",
    "parameter tls is not supported: TLS is not supported for this store",
  ],
  ["redis://a:1,b:2", "the address lists 2 servers, but redis accepts only one"],
  ["etcd://h?tls=true", "use etcds:// for TLS"],
  ["etcd://a:1,etcd://b:2", "list all servers after a single etcd://"],
  ["etcd://h/shop", "etcd has no databases"],
  ["cassandra://h/shop", "creates its own keyspace"],
  ["cassandra://h?ssl=true", "parameter ssl is not supported: TLS is not supported for this store"],
  [
    "cassandra://h?consistency=QUORUM",
    "consistency is not supported: set .* with --read-level and --write-level",
  ],
  ["etcds://h?cacert=ca.pem", "cacert is not supported: certificates are always verified"],
  ["postgres://h/d?currentSchema=shop", "currentSchema is not supported: use schema=NAME"],
  [
    "postgres://h/d?sslmode=no-verify",
    "sslmode must be one of .*: certificates are always verified",
  ],
  [
    "postgres://h/d?sslrootcert=ca.pem",
    "sslrootcert must be one of system: .* NODE_EXTRA_CA_CERTS",
  ],
  [
    "postgres://h/d?pgbouncer=true",
    "parameter pgbouncer is not supported: connect directly to the server",
  ],
  ["postgres://h/d?constructor=1", "parameter constructor is not supported: remove it"],
  ["postgres://h/d?sslmode=requrie", "sslmode must be one of disable, allow, prefer, require, "],
  ["postgres://h/d?sslmode=disable&sslmode=require", "sslmode appears more than once"],
  ["postgres://h/d?target_session_attrs=standby", "target_session_attrs must be one of any, "],
  ["postgres:///d?host=/var/run/postgresql", "parameter host is not supported: .* sockets are not"],
  ["postgres://me@/d?host=/cloudsql/x", "sockets are not supported: use 127.0.0.1:PORT"],
  ["postgres://%2Fvar%2Frun%2Fpostgresql/d", "sockets are not supported: use 127.0.0.1:PORT"],
  ["postgres://h/d#x", "must not contain a fragment"],
  ["postgres://me:100%w0rd@h/d", "write % as %25"],
  ["postgres://h:port/d", "specify each server as HOST:PORT"],
])("%s is rejected, with the reason", async (address, cause) => {
  const error = await getParseError(address);
  expect(error).toMatch(new RegExp(cause));
  expect(error).not.toMatch("w0rd");
});

test.each([
  ["redis-cli --tls -u redis://me:w0rd@h:6379", "pass only the URL"],
  ['REDIS_URL="redis://:w0rd@h:6379"', "pass only the URL"],
  ["redis-cli -h h -a w0rd", "use HOST:PORT with one of the prefixes"],
  ["h.example:6380,password=w0rd=,ssl=True", "^this is not .* redis://:PASSWORD@"],
  ["Server=h;Port=5432;User Id=me;Password=w0rd;", "^this is not .*; use postgres://NAME:PASS"],
  ["host=h dbname=shop user=me password=w0rd", "^this is not .*; use postgres://NAME:PASSWORD@"],
  ["jdbc:postgresql://h/shop?user=me&password=w0rd", "use postgres://NAME:PASSWORD@HOST:PORT"],
  ["postgresql+asyncpg://me:w0rd@h/shop", "use postgres://NAME:PASSWORD@HOST:PORT"],
  ["https://me:w0rd@a:2379,https://b:2379", "for etcd, use etcd://HOST:PORT,.* etcds:// for https"],
  ["valkeys://me:w0rd@h", "use rediss://$"],
  ["scylla://h", "use cassandra://$"],
  ["redis-sentinel://:w0rd@a:26379,b:26379/0#main", "use redis://HOST:PORT of the primary"],
  ["etcd://h:2379 --user me:w0rd", "^etcd://h:2379: specify each server as HOST:PORT"],
])(
  "%s, in another program's syntax, is rejected with the correct syntax",
  async (text, pattern) => {
    expect(await getParseError(text)).toMatch(new RegExp(pattern));
    expect(await getParseError(text)).not.toMatch("w0rd");
  },
);

test("a custom adapter's address is passed through, unless its host is ambiguous", () => {
  const kind = { name: "files", schemes: ["files"] } as unknown as ServedKind;
  const { href } = readAddress("files:///tmp/a@b/100%?any=1#thing", kind, true);
  expect(href).toBe("files:///tmp/a@b/100%?any=1#thing");
  expect(() => readAddress("files://me:p@ss/w0rd@h", kind, true)).toThrow(/^files:\/\/h: an "@"/);
});

test("the host defaults to localhost, also with a password from the environment", async () => {
  vi.stubEnv("RINGBENCH_STORE_PASSWORD", "w0rd");
  const { url } = await parseStoreAddress("postgres:///shop");
  expect(url).toMatchObject({ hostname: "localhost", password: "w0rd", pathname: "/shop" });
  vi.unstubAllEnvs();
});
