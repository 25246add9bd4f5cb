// Reads the event of a job on GitHub Actions, whose payload is in the file GITHUB_EVENT_PATH.
// Source: GitHub, "Events that trigger workflows" and "Webhook events and payloads".

import fs from "node:fs";
import { GateError } from "../gate-error.ts";
import { isFolder, resolveCommit } from "../versions.ts";
import { readParents, tryGit } from "./git.ts";

interface Payload {
  readonly pull_request?: { readonly head?: { readonly sha?: string } };
  readonly merge_group?: { readonly base_sha?: string };
}

/**
 * Checks that a `pull_request_target` job tests the pull request. For that event, actions/checkout
 * checks out the default branch instead, so the gate would evaluate that branch's last commit and
 * pass every request. A job that passes this check is still not safe, because it runs the request's
 * code with access to the repository's secrets.
 *
 * @param head the version under test (--head): a folder or a commit
 * @throws GateError GATE_VERSION for that event, unless head is the pull request's head commit or a
 *         merge with that commit as a parent.
 */
export function checkPullRequestTarget(head: string, env: NodeJS.ProcessEnv): void {
  if (env.GITHUB_EVENT_NAME !== "pull_request_target") return;
  const requestCommit = readCommit(env, (payload) => payload.pull_request?.head?.sha);
  const dir = isFolder(head) ? head : ".";
  const tip = isFolder(head) ? tryGit("-C", dir, "rev-parse", "HEAD") : resolveCommit(head, "head");
  if (tip !== undefined && isPullRequestCommit(dir, tip, requestCommit, env)) return;
  throw new GateError(
    "GATE_VERSION",
    `head is neither the last commit of the pull request (${requestCommit.slice(0, 10)}) nor a ` +
      "merge of it, because pull_request_target checks out the default branch; run the gate on " +
      "the pull_request event, which also hides your secrets from code in forks",
  );
}

/** Returns the commit on top of which the merge queue has applied the pull request. */
export function readMergeGroupBase(env: NodeJS.ProcessEnv): string {
  return readCommit(env, (payload) => payload.merge_group?.base_sha);
}

/**
 * Whether `tip` is the pull request's commit or a merge of it. An ancestry check is not enough,
 * because the default branch may contain the request and have advanced since.
 */
function isPullRequestCommit(
  dir: string,
  tip: string,
  requestCommit: string,
  env: NodeJS.ProcessEnv,
): boolean {
  if (tip === requestCommit) return true;
  // In a shallow checkout, the merge commit still lists its parents even though they were not
  // fetched.
  const [first, ...merged] = readParents(tip, dir);
  if (merged.includes(requestCommit)) return true;
  // A job may merge the target branch into the request. On the default branch, however, a merge on
  // top of the request belongs to a different change.
  return first === requestCommit && merged.length > 0 && tip !== env.GITHUB_SHA;
}

function readCommit(
  env: NodeJS.ProcessEnv,
  select: (payload: Payload) => string | undefined,
): string {
  let cause = "the payload contains no commit";
  try {
    const commit = select(JSON.parse(fs.readFileSync(env.GITHUB_EVENT_PATH ?? "", "utf8")));
    if (commit !== undefined && /^[0-9a-f]{40,64}$/.test(commit)) return commit;
  } catch (error) {
    cause = (error as Error).message;
  }
  throw new GateError(
    "GATE_VERSION",
    `cannot read the ${env.GITHUB_EVENT_NAME} event of this job: ${cause}; make ` +
      "GITHUB_EVENT_PATH and the file that it points to available to the gate",
  );
}
