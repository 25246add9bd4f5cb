// Runs nodes and clients of an earlier release and of this checkout in one cluster, with TLS. The
// release is installed from the history of the repository, so the tests run nightly.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { createAuthority, signCredential } from "../../../cluster/server/certificates.ts";
import { NODE_ROLE } from "../../../cluster/transport/grpc/access.ts";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import {
  type CheckoutModules,
  loadCheckoutModules,
  prepareCheckout,
  THIS_CHECKOUT,
} from "../../../scripts/cluster-report/checkout.ts";
import { Ledger } from "../../../scripts/cluster-report/ledger.ts";
import { GROUP_NODES, type NodeGroup } from "../../../scripts/cluster-report/node-group.ts";
import {
  countKeysBehind,
  createTestGroup,
  expectAllWritesOnThirdNode,
  loadLedgerKeys,
  repairThirdNode,
} from "./loaded-group.ts";

const RELEASE = "a7e8d315";
const SHAPE = { keys: 2000, valueBytes: 1000 };

async function issueIdentities() {
  const authority = await createAuthority("ringbench", wallClockMs(), 1);
  const issue = async (name: string, role: string) => {
    const subject = { name, role, hosts: ["127.0.0.1"] };
    return [
      name,
      { ca: authority.cert, ...(await signCredential(authority, subject, wallClockMs(), 1)) },
    ];
  };
  const identities = [issue("client", "admin"), ...GROUP_NODES.map((id) => issue(id, NODE_ROLE))];
  return Object.fromEntries(await Promise.all(identities));
}

describe.skipIf(process.env.RINGBENCH_NIGHTLY !== "1")("nightly: mixed releases with TLS", () => {
  const releases = new Map<string, CheckoutModules>();
  let scratchDir: string;

  beforeAll(async () => {
    scratchDir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-release-"));
    releases.set("old", await loadCheckoutModules(prepareCheckout(RELEASE, scratchDir).dir));
    releases.set("new", await loadCheckoutModules(THIS_CHECKOUT));
  });
  afterAll(() => fs.rmSync(scratchDir, { recursive: true }));

  /** Updates all keys with a client of each release, and reads them with the other one. */
  async function useBothClients(group: NodeGroup, ledger: Ledger): Promise<void> {
    const connections = await Promise.all(
      [...releases.values()].map((each) => group.connect(each)),
    );
    for (const [i, { client }] of connections.entries()) {
      await ledger.updateSpread(client, SHAPE.keys);
      await ledger.verify(connections[1 - i]!.client, SHAPE.keys);
    }
    expect([...ledger.lostKeys]).toEqual([]);
  }

  describe.each([
    ["new", "old"],
    ["old", "new"],
  ])("a node of the %s release among %s ones", (single, others) => {
    async function startMixedGroup() {
      const tls = await issueIdentities();
      const group = await createTestGroup({ modules: releases.get(others)!, tls });
      const own = { modules: releases.get(single)! };
      await group.startFounders({ n3: own });
      const ledger = new Ledger(SHAPE, 1);
      await loadLedgerKeys((await group.connect()).client, ledger);
      return { group, ledger, own };
    }

    test("is repaired, whichever end begins the comparison", async () => {
      const { group, ledger, own } = await startMixedGroup();
      for (const initiator of ["n3", "n1"] as const) {
        await group.stop("n3", "SIGKILL");
        await ledger.updateSpread((await group.connect()).client, SHAPE.keys);
        await group.start("n3", own);
        await repairThirdNode(group, initiator);
        await group.waitUntilRepairsEnd();
      }
      await expectAllWritesOnThirdNode(group, ledger);
    });

    test("joins, and serves clients of both releases", async () => {
      const { group, ledger, own } = await startMixedGroup();
      await group.start("n4", own);
      await group.beginJoin("n4");
      await group.waitForJoin("n4");
      expect(await countKeysBehind(group, "n4")).toBe(0);
      await useBothClients(group, ledger);
    });
  });
});
