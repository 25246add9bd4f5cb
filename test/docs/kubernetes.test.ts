// Runs the examples in docs/examples/kubernetes/ on a real cluster, with the commands that their
// comments list. Each test works in a namespace of its own, and removes it.

import { execFile } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { readText } from "../tidy/checkout.ts";

const KUBECONFIG = process.env.RINGBENCH_TEST_KUBECONFIG;
const EXAMPLE_IMAGE = "localhost/ringbench:latest";
const IMAGE = process.env.RINGBENCH_TEST_IMAGE ?? EXAMPLE_IMAGE;

let dir = "";
let namespace = "";

/** Runs a shell command, in which kubectl knows only the test's cluster and namespace. */
async function sh(command: string): Promise<string> {
  const env = {
    ...process.env,
    // kubectl takes a value from the first file that sets it, and writes changes to that file.
    KUBECONFIG: [path.join(dir, "kubeconfig"), path.resolve(KUBECONFIG!)].join(path.delimiter),
    PATH: [path.resolve("bin"), process.env.PATH].join(path.delimiter),
  };
  return (await promisify(execFile)("sh", ["-c", command], { cwd: dir, env })).stdout.trim();
}

/** Copies an example to the test's folder, and returns the commands in its first comment. */
function copyExample(name: string): string[] {
  const text = readText(`docs/examples/kubernetes/${name}`);
  fs.writeFileSync(path.join(dir, name), text.replaceAll(EXAMPLE_IMAGE, IMAGE));
  const lines = text.replaceAll(/\\\n# +/g, "").matchAll(/^# {3}(\S.*)/gm);
  return [...lines].map(([, command]) => command!);
}

const read = (file: string) => fs.readFileSync(path.join(dir, file), "utf8");

describe.skipIf(!KUBECONFIG)("on the cluster of RINGBENCH_TEST_KUBECONFIG", () => {
  beforeEach(async () => {
    dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-test-"));
    namespace = path.basename(dir).toLowerCase();
    // The namespace is set in a file with only the context, so the user's file stays unchanged.
    const { contexts } = JSON.parse(await sh("kubectl config view --minify -o json"));
    const context = { name: namespace, context: { ...contexts[0].context, namespace } };
    const config = { apiVersion: "v1", kind: "Config", "current-context": namespace };
    fs.writeFileSync(
      path.join(dir, "kubeconfig"),
      JSON.stringify({ ...config, contexts: [context] }),
    );
    await sh(`kubectl create namespace ${namespace}`);
    // No pod can be created before this account.
    await sh("kubectl wait serviceaccount/default --for create --timeout 5m");
  });

  afterEach(async () => {
    await sh(`kubectl delete namespace ${namespace} --ignore-not-found`);
    fs.rmSync(dir, { recursive: true });
  });

  test("five commands measure three nodes from two agents, while a pod is deleted", async () => {
    const commands = copyExample("cluster.yaml");
    expect(commands).toHaveLength(5);
    // This Service makes Kubernetes set variables with the prefix of a node's settings.
    await sh("kubectl create service clusterip ringbench-node --tcp 7101");
    for (const command of commands) await sh(command);

    const log = await sh("kubectl logs runner");
    expect(read("results/exit-code"), log).toBe("0\n");
    expect(read("results/report.html")).toContain("Three nodes on Kubernetes");
    const { rows } = JSON.parse(read("results/result.json"));
    expect(rows, log).toHaveLength(1);
    expect(rows[0].generators).toHaveLength(2);
    const secret = JSON.parse(await sh("kubectl get secret ringbench-certs -o json"));
    expect(Object.values(secret.data)).not.toContain(btoa(read("ca-key.pem")));

    // The deleted node returns to the ring, in a pod that is younger than the runner.
    await sh("kubectl exec runner -- sh -c 'ringbench cluster status --wait --tls $TLS'");
    const getCreationMs = async (pod: string) =>
      Date.parse(await sh(`kubectl get pod ${pod} -o jsonpath={.metadata.creationTimestamp}`));
    expect(await getCreationMs("node-1")).toBeGreaterThan(await getCreationMs("runner"));
    await sh("kubectl wait pods --all --for condition=Ready --timeout 5m");
    expect(await sh("kubectl exec node-1 -- printenv RINGBENCH_NODE_PORT")).toMatch(/^tcp:/);

    // A fourth replica runs, but is ready only after it has joined the ring.
    await sh("ringbench certs cluster --nodes node-3 --ca-key ca-key.pem");
    const newSecret = "kubectl create secret generic ringbench-certs --from-file certs";
    await sh(`${newSecret} --dry-run=client -o yaml | kubectl replace -f -`);
    await sh("kubectl scale statefulset/node --replicas 4");
    await expect.poll(() => sh("kubectl logs node-3")).toContain("ringbench cluster join node-3");
    const listEvents = () => sh("kubectl get events --field-selector involvedObject.name=node-3");
    await expect.poll(listEvents).toContain("statuscode: 503");
    await sh("kubectl exec runner -- sh -c 'ringbench cluster join node-3 --tls $TLS'");
    await sh("kubectl wait pod/node-3 --for condition=Ready --timeout 5m");
  });

  test("an Indexed Job that loses a pod merges to the verdicts of one machine", async () => {
    const [configure, apply, ...rest] = copyExample("shards.yaml");
    fs.writeFileSync(path.join(dir, "sweep.yaml"), readText("docs/examples/sweep.yaml"));
    await sh(`${configure} && ${apply}`);
    const shard = "-l batch.kubernetes.io/job-completion-index=1";
    const findPod = () => sh(`kubectl get pods ${shard} -o 'jsonpath={.items[0].metadata.name}'`);
    await expect.poll(findPod).not.toBe("");
    const pod = await findPod();
    // The shard is frozen after its first run, so it cannot finish before its pod is deleted.
    const freeze =
      "until grep -qs opsPerSec /shared/shards/2/runs.jsonl; do sleep 0.02; done; " +
      "kill -STOP -1; echo frozen";
    await expect.poll(() => sh(`kubectl exec ${pod} -- sh -c '${freeze}'`)).toBe("frozen");
    await sh(`kubectl delete pod ${pod} --grace-period 1`);
    for (const command of rest) await sh(command);

    const { status } = JSON.parse(await sh("kubectl get job sweep -o json"));
    expect(status).toMatchObject({ succeeded: 3, failed: 1 });
    await sh("ringbench run sweep.yaml --out one");
    const [merged, single] = ["all", "one"].map((name) => JSON.parse(read(`${name}/result.json`)));
    expect(merged.rows).toHaveLength(single.rows.length);
    const listVerdicts = (name: string) =>
      read(`${name}/claims.md`).match(/\b(holds|fails|undecided)\b/g);
    expect(listVerdicts("one")).toContain("holds");
    expect(listVerdicts("all")).toEqual(listVerdicts("one"));
  });
});
