// Delayed and retried client writes, on full cluster nodes. No write may be applied twice.

import { expect, it } from "vitest";
import { SLOTS } from "../../../cluster/replication/request-table.ts";
import { encodeMessage } from "../../../cluster/wire/codec.ts";
import { Kind, type PutMessage } from "../../../cluster/wire/message.ts";
import { trackPromise } from "../client/fake-cluster.ts";
import { bytes, runInCluster, toSortedTexts } from "./small-cluster.ts";

const LINEARIZABLE = { keyspace: { conflicts: "linearizable" } } as const;

it.each([
  ["is recognised after any number of later writes", 1, 1100],
  ["has an unknown outcome, and is not applied, if the register evicted its client", 300, 300],
])("a retry %s", async (_, clients, writes) => {
  await runInCluster(LINEARIZABLE, async (cluster) => {
    const [coordinator, other] = cluster.listPrimaries("k");
    const { network } = cluster.world;
    const client = cluster.client({
      at: coordinator!,
      timeoutMs: 20_000,
      attemptTimeoutMs: 12_000,
      attemptsMax: 2,
    });
    // Drop the responses to this client, so that it retries.
    const responseLink = network.link(coordinator!, "client1");
    responseLink.oneWayCuts++;
    const retriedPut = trackPromise(client.put("data", bytes("k"), bytes("once")));
    await cluster.sleep(100);
    const others = Array.from({ length: clients }, () => cluster.client({ at: other! }));
    const reader = others[0]!;
    expect(toSortedTexts((await reader.get("data", bytes("k"))).values)).toEqual(["once"]);
    for (let i = 0; i < writes; i++) {
      await others[i % clients]!.put("data", bytes("k"), bytes("other"));
    }
    expect(retriedPut).toEqual({});
    responseLink.oneWayCuts--;
    await cluster.sleep(13_000);
    if (clients === 1) expect(retriedPut.value).toMatchObject({ attempts: 2 });
    else expect(retriedPut.error).toMatchObject({ code: "CLUSTER_TIMEOUT", fate: "unknown" });
    expect(toSortedTexts((await reader.get("data", bytes("k"))).values)).toEqual(["other"]);
  });
});

it("a duplicated datagram, or one far behind later ones, is not applied", async () => {
  await runInCluster(LINEARIZABLE, async (cluster) => {
    const coordinator = cluster.listPrimaries("k")[0]!;
    const { network } = cluster.world;
    const responses: number[] = [];
    const put = (sequence: number, value: string): Uint8Array => {
      const message: PutMessage = {
        kind: Kind.put,
        attempt: sequence * SLOTS,
        epoch: 0,
        keyspace: "data",
        timeoutMs: 500,
        key: bytes("k"),
        value: bytes(value),
        // Each message has a new request ID; otherwise the register would detect the duplicate.
        id: { client: 5, number: responses.length },
        context: undefined,
        consistency: {},
        wantsValues: false,
        // The client's lowest open request number, and the time for which it sends no retry.
        openFrom: 0,
        aloneMs: 500,
      };
      return encodeMessage(message).slice();
    };
    const names = ["clientX", "clientY"];
    for (const name of names) network.attach(name, () => responses.push(0) > 0);
    const send = async (from: string, sequence: number, value: string): Promise<string[]> => {
      network.send(from, coordinator, put(sequence, value));
      await cluster.sleep(100);
      return toSortedTexts(
        (await cluster.client({ at: coordinator }).get("data", bytes("k"))).values,
      );
    };
    expect(await send("clientX", 3, "a")).toEqual(["a"]);
    expect(await send("clientX", 2, "b")).toEqual(["b"]);
    expect(await send("clientX", 3, "again")).toEqual(["b"]);
    expect(await send("clientX", 90_000, "c")).toEqual(["c"]);
    expect(await send("clientX", 3, "again")).toEqual(["c"]);
    expect(await send("clientX", 4, "late")).toEqual(["c"]);
    // A client is identified by the ID in the request, not by the sender's address.
    expect(await send("clientY", 90_000, "again")).toEqual(["c"]);
    expect(await send("clientY", 89_999, "d")).toEqual(["d"]);
    expect(responses).toHaveLength(4);
  });
});
