// Measures the upper bound on throughput against an external database: the database's driver in a
// loop, with all keys, values and operations generated in advance. `stores-report.ts` compares the
// result with that of ringbench, which must have loaded the records first.
//
// Usage: node scripts/bare-store.ts ADDRESS OPERATIONS IN_FLIGHT. Prints operations per second.

import { Client, credentials, type MethodDefinition, type ServiceDefinition } from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { systemClock } from "../engines/storage/machine.ts";
import { Histogram } from "../reports/hdr/histogram.ts";
import { createWorkloadByName } from "../workloads/catalogue.ts";
import { OperationKind } from "../workloads/workload.ts";

const PROTO = new URL("../bench/addons/databases/etcd/etcd.proto", import.meta.url).pathname;
/** The key prefix and the table name that ringbench's adapters use. */
const PREFIX = "ringbench:ycsb:";
const TABLE = "ringbench_ycsb";

/** Sends the same requests as ringbench's adapter, over the same number of connections. */
interface BareClient {
  get(client: number, key: Buffer): Promise<unknown>;
  put(client: number, key: Buffer, value: Buffer): Promise<unknown>;
  close(): unknown;
}

async function openRedis(address: string): Promise<BareClient> {
  const { createClient, RESP_TYPES } = await import("redis");
  const plain = createClient({ url: address });
  await plain.connect();
  const client = plain.withTypeMapping({ [RESP_TYPES.BLOB_STRING]: Buffer });
  return {
    get: (_, key) => client.get(key),
    put: (_, key, value) => client.set(key, value),
    close: () => plain.destroy(),
  };
}

async function openEtcd(address: string): Promise<BareClient> {
  const kv = loadSync(PROTO, { defaults: true })["etcdserverpb.KV"] as ServiceDefinition;
  const endpoints = address.replace("etcd://", "").split(",");
  const members = endpoints.map((endpoint) => new Client(endpoint, credentials.createInsecure()));
  const call = (name: string, member: Client, request: object) => {
    const { path, requestSerialize, responseDeserialize } = kv[name] as MethodDefinition<
      object,
      object
    >;
    return new Promise((resolve, reject) => {
      member.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        (error, response) => {
          if (error === null) resolve(response);
          else reject(error);
        },
      );
    });
  };
  return {
    get: (client, key) => call("Range", members[client % members.length]!, { key }),
    put: (_, key, value) => call("Put", members[0]!, { key, value }),
    close: () => members.map((member) => member.close()),
  };
}

async function openPostgres(address: string, clients: number): Promise<BareClient> {
  const { default: pg } = await import("pg");
  const settings = { connectionString: address.replace(/,[^/]*/, ""), ssl: false, pipeline: true };
  const connections = Array.from({ length: clients }, () => new pg.Client(settings));
  await Promise.all(connections.map((connection) => connection.connect()));
  const upsert = "ON CONFLICT (key) DO UPDATE SET value = EXCLUDED.value";
  const get = { name: "get", text: `SELECT value FROM "${TABLE}" WHERE key = $1` };
  const put = {
    name: "put",
    text: `INSERT INTO "${TABLE}" (key, value) VALUES ($1, $2) ${upsert}`,
  };
  const query = (client: number, statement: object, values: Buffer[]) => {
    return connections[client]!.query({ ...statement, values, rowMode: "array" } as never);
  };
  return {
    get: (client, key) => query(client, get, [key]),
    put: (client, key, value) => query(client, put, [key, value]),
    close: () => Promise.all(connections.map((connection) => connection.end())),
  };
}

async function openCassandra(address: string): Promise<BareClient> {
  const { default: cassandra } = await import("cassandra-driver");
  const { hostname, port } = new URL(address);
  const client = new cassandra.Client({
    contactPoints: [`${hostname}:${port}`],
    protocolOptions: { port: Number(port) },
    localDataCenter: "datacenter1",
  });
  await client.connect();
  const options = { prepare: true, consistency: cassandra.types.consistencies.localQuorum };
  const get = `SELECT value FROM "${TABLE}".records WHERE key = ?`;
  const put = `INSERT INTO "${TABLE}".records (value, key) VALUES (?, ?)`;
  return {
    get: (_, key) => client.execute(get, [key], options),
    put: (_, key, value) => client.execute(put, [value, key], options),
    close: () => client.shutdown(),
  };
}

const OPENERS: Readonly<Record<string, (address: string, clients: number) => Promise<BareClient>>> =
  {
    redis: openRedis,
    etcd: openEtcd,
    postgres: openPostgres,
    cassandra: openCassandra,
  };

async function main(address: string, operations: number, clients: number): Promise<void> {
  const kind = address.slice(0, address.indexOf(":"));
  const store = await OPENERS[kind]!(address, clients);
  const prefix = kind === "redis" || kind === "etcd" ? PREFIX : "";
  const properties = { fieldcount: "1", fieldlength: "100" };
  const options = { records: 20_000, operations, valueBytes: 100, seed: 1, clients, properties };
  const workload = createWorkloadByName("workloadb", options);
  const operation = {
    kind: OperationKind.read as OperationKind,
    keyNumber: 0,
    key: new Uint8Array(),
    value: new Uint8Array(),
    field: 0,
    scanLength: 0,
  };
  const requestsByClient = Array.from({ length: clients }, (_, client) => {
    const source = workload.runClient(client, clients);
    return Array.from({ length: Math.floor(operations / clients) }, () => {
      source.next(operation);
      const key = Buffer.concat([Buffer.from(prefix), operation.key]);
      const isRead = operation.kind === OperationKind.read;
      return { key, value: isRead ? undefined : Buffer.from(operation.value) };
    });
  });
  const latencies = new Histogram();
  const run = async (clientIndex: number, count?: number) => {
    for (const { key, value } of requestsByClient[clientIndex]!.slice(0, count)) {
      const startNs = systemClock.now();
      await (value === undefined
        ? store.get(clientIndex, key)
        : store.put(clientIndex, key, value));
      latencies.record(systemClock.now() - startNs);
    }
  };
  await Promise.all(requestsByClient.map((_, clientIndex) => run(clientIndex, 200)));
  const startNs = systemClock.now();
  await Promise.all(requestsByClient.map((_, clientIndex) => run(clientIndex)));
  const seconds = (systemClock.now() - startNs) / 1e9;
  console.log((requestsByClient.length * requestsByClient[0]!.length) / seconds);
  await store.close();
}

const [address, operations, inFlight] = process.argv.slice(2);
await main(address!, Number(operations), Number(inFlight));
