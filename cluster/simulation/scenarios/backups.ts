// Scenario: an operator copies folders, takes snapshots, and puts them back, in any order, between
// lost disks, power cuts and replacements of members (backups/operator.ts).
//
// Steps, for each action:
//  1. A client overwrites and deletes keys, and their tombstones are removed.
//  2. The operator performs the action, and the client reads all keys at once.
//  3. When all members serve again, it reads all keys from all replicas.
//
// Every read must return what the client wrote last, or what the restored snapshot had.

import { createKeyspace, type Keyspace } from "../../keyspace.ts";
import type { RandomStream } from "../../runtime.ts";
import { Ledger, StuckError } from "../backups/ledger.ts";
import { BackupOperator } from "../backups/operator.ts";
import { Site } from "../backups/site.ts";
import { createVerdict } from "../checkers/claims.ts";
import { checkProcessErrors } from "../checkers/liveness.ts";
import { BOOTSTRAP_END_MS } from "../cluster/loss-guard.ts";
import {
  type ClusterPlan,
  createShape,
  NO_REPAIR_READ_MODE,
  placeInOneDc,
} from "../cluster/plan.ts";
import { buildSeedOutcome } from "../outcome.ts";
import type { Scenario } from "../scenario.ts";
import { type BackupAction, describeFault } from "../world/faults.ts";
import { drawNodes, loadEngines, STORE_DURABILITY } from "../world/stores.ts";
import { countRestores } from "./restore.ts";

const GRACE_MS = 2000;
const TIMEOUT_MS = 1000;
/** Both surveys of a tombstone take place within this time. */
const REAPING_MS = 3 * GRACE_MS;
/** A restored node hands over the copies that it held for others within this time. */
const HANDOFF_MS = 3000;
const ACTION_INTERVAL_MS = 8000;
const ACTION_MAX_MS = 300_000;
const SPARE_COUNT = 2;
const KEYSPACES = [
  ...([{}, {}, { conflicts: "lww" }, { quorum: "sloppy" }] as const),
  ...([{ conflicts: "linearizable" }, { quorum: "sloppy", replicas: { dc1: 1 } }] as const),
];
/** These lose nothing even if each key has a single replica. */
const HARMLESS_ACTIONS: readonly BackupAction[] = [
  "snapshot",
  "restore-all",
  "cut-power",
  "replace",
];
const ACTIONS: readonly BackupAction[] = [
  ...HARMLESS_ACTIONS,
  ...(["snapshot", "restore-all", "restore-all-but-one", "restore-one", "lose-disk"] as const),
  ...(["copy", "put-back-folder", "put-back-folder", "put-back-engine"] as const),
];

function listActions({ conflicts, replicas }: Keyspace): readonly BackupAction[] {
  if (replicas.dc1 === 1) return HARMLESS_ACTIONS;
  // Two voters that lose their votes at once cannot recover them.
  return conflicts === "linearizable" ? ACTIONS : [...ACTIONS, "restore-two"];
}

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const shapeRandom = random.split("shape");
  const settings = KEYSPACES[shapeRandom.nextBelow(KEYSPACES.length)]!;
  const keyspace = createKeyspace({ name: "data", replicas: { dc1: 3 }, ...settings });
  const memberCount = 3 + shapeRandom.nextBelow(2);
  const nodes = drawNodes(random.split("nodes"), memberCount + SPARE_COUNT);
  const actions = listActions(keyspace);
  // The first actions make the copies that the later ones need.
  const first = actions.includes("copy") ? (["copy", "snapshot"] as const) : [];
  const faults = Array.from({ length: Math.ceil(virtualMs / ACTION_INTERVAL_MS) }, (_, i) => ({
    kind: "backup" as const,
    atMs: BOOTSTRAP_END_MS + i * ACTION_INTERVAL_MS,
    action: first[i] ?? actions[shapeRandom.nextBelow(actions.length)]!,
  }));
  const shape = createShape(placeInOneDc(nodes.slice(0, memberCount).map(({ id }) => id)), {
    partitions: 8,
    keyspace,
    requestSettings: { read: {}, write: {}, mode: NO_REPAIR_READ_MODE },
    timeoutMs: TIMEOUT_MS,
    attemptTimeoutMs: 300,
    antiEntropy: { intervalMs: 4000, graceMs: GRACE_MS },
  });
  return { nodes, chaosMs: virtualMs, faults, operations: [], shape };
}

async function operate(plan: ClusterPlan, site: Site, ledger: Ledger, random: RandomStream) {
  const { keyspace } = plan.shape;
  const operator = new BackupOperator(site, ledger, keyspace, random);
  const isStrict = keyspace.quorum === "strict";
  // Requests at ALL and the removal of tombstones cannot go on while a node is taken for dead.
  site.world.probes.disableBuggify();
  await site.world.sleep(BOOTSTRAP_END_MS);
  ledger.connect(site.ring);
  for (const fault of plan.faults) {
    if (fault.kind !== "backup") continue;
    await ledger.change("ALL");
    await site.world.sleep(Math.max(REAPING_MS, fault.atMs - site.world.nowMs));
    await operator.perform(fault.action);
    const cause = `the action planned for ${describeFault(fault)}`;
    ledger.connect(site.ring);
    // A sloppy quorum promises nothing until all hints have arrived.
    if (isStrict) await ledger.probe(cause);
    await site.waitUntilWhole();
    if (!isStrict) await site.world.sleep(HANDOFF_MS);
    await ledger.audit(cause);
    if (ledger.verdict.violations.length > 0) return;
  }
}

async function run(plan: ClusterPlan, random: RandomStream, planted: string | undefined) {
  const site = new Site(plan, await loadEngines(plan.nodes), random, planted);
  const { world } = site;
  const ledger = new Ledger(world, plan.shape, random.split("ledger"));
  let failure: unknown = new StuckError("the operator does not finish");
  world.scheduler.schedule(0, () => {
    operate(plan, site, ledger, random.split("operator"))
      .then(
        () => (failure = undefined),
        (error: unknown) => (failure = error),
      )
      .finally(() => world.end());
  });
  await world.run(plan.chaosMs + (plan.faults.length + 1) * ACTION_MAX_MS, 0);
  if (failure !== undefined && !(failure instanceof StuckError)) throw failure;
  const progress = createVerdict("liveness", plan.faults.length, failure ? [failure.message] : []);
  const verdicts = [ledger.verdict, progress, checkProcessErrors(world)];
  const outcome = buildSeedOutcome(world, ledger.history, verdicts);
  return { ...outcome, measures: { ...outcome.measures, counts: countRestores(world) } };
}

export const backupsScenario: Scenario = {
  name: "backups",
  description: "copies and snapshots are put back in any order; nothing is lost or resurrected",
  bugs: {
    "engine-files-unchecked": "a node trusts older files of its engine",
    "ancestry-withheld": "nodes do not tell each other of replaced stores and of restores",
    "older-store-salvaged": "a rebuild reads an older store although a complete replica exists",
    "snapshot-unprepared": "a node hands over hinted writes while a snapshot is being taken",
  },
  marks: [
    "an engine had older files than its stamp",
    "a node returned from before a restore of the cluster",
  ],
  envelope: { durability: STORE_DURABILITY, actionsUntilWhole: "one" },
  draw,
  run: (plan, random, planted) => run(plan as ClusterPlan, random, planted),
  computeMetrics: (counts) => counts,
};
