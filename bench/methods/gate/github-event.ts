// Reads the event of a job on GitHub Actions, whose payload is in the file GITHUB_EVENT_PATH.
// Source: GitHub, "Events that trigger workflows" and "Webhook events and payloads".

import fs from "node:fs";
import { GateError } from "./gate-error.ts";
import { commitOf, isFolder, readParents, tryGit } from "./versions.ts";

interface Payload {
  readonly pull_request?: { readonly head?: { readonly sha?: string } };
  readonly merge_group?: { readonly base_sha?: string };
}

/**
 * Under `pull_request_target`, actions/checkout takes the default branch and not the pull request.
 * The gate would then judge that branch's last commit, and pass any request.
 *
 * @param head what --head names: a folder or a commit
 * @throws GateError GATE_VERSION under that event, unless head is the request's head commit, or a
 *   merge with that commit as a parent.
 */
export function checkPullRequestTarget(head: string, env: NodeJS.ProcessEnv): void {
  if (env.GITHUB_EVENT_NAME !== "pull_request_target") return;
  const wanted = readCommit(env, (payload) => payload.pull_request?.head?.sha);
  const dir = isFolder(head) ? head : ".";
  const tip = isFolder(head) ? tryGit("-C", dir, "rev-parse", "HEAD") : commitOf(head, "head");
  if (tip !== undefined && isRequest(dir, tip, wanted, env)) return;
  throw new GateError(
    "GATE_VERSION",
    `head is neither ${wanted.slice(0, 10)}, the last commit of the pull request, nor a merge ` +
      "of it, because pull_request_target checks out the default branch; run the gate on the " +
      "event pull_request, which also keeps your secrets from the code of a fork",
  );
}

/**
 * Returns the commit that a merge queue has put the pull request on.
 *
 * @throws GateError GATE_VERSION when the payload cannot be read.
 */
export function readMergeGroupBase(env: NodeJS.ProcessEnv): string {
  return readCommit(env, (payload) => payload.merge_group?.base_sha);
}

/** Ancestry is not enough: the default branch may contain the request, and have gone on since. */
function isRequest(dir: string, tip: string, wanted: string, env: NodeJS.ProcessEnv): boolean {
  if (tip === wanted) return true;
  // A shallow checkout of the request's merge commit names its parents, but does not have them.
  const [first, ...merged] = readParents(tip, dir);
  if (merged.includes(wanted)) return true;
  // A job may merge the target into the request. But on the default branch, a merge on top of the
  // request is that of another change.
  return first === wanted && merged.length > 0 && tip !== env.GITHUB_SHA;
}

function readCommit(
  env: NodeJS.ProcessEnv,
  select: (payload: Payload) => string | undefined,
): string {
  let cause = "it names no commit";
  try {
    const commit = select(JSON.parse(fs.readFileSync(env.GITHUB_EVENT_PATH ?? "", "utf8")));
    if (commit !== undefined && /^[0-9a-f]{40,64}$/.test(commit)) return commit;
  } catch (error) {
    cause = (error as Error).message;
  }
  throw new GateError(
    "GATE_VERSION",
    `cannot read the event ${env.GITHUB_EVENT_NAME} of this job: ${cause}; ` +
      "pass GITHUB_EVENT_PATH and the file that it names on to the gate",
  );
}
