// `ringbench cluster join`, `leave` and `replace`. With addresses they return once the change has
// begun. With `--dir` they also start and stop processes, and return when it has ended.

import { Command } from "commander";
import { createChangeError } from "../../../../cluster/ownership/change-plan.ts";
import type { ChangeProto } from "../../../../cluster/transport/grpc/admin-service.ts";
import type { RingChange } from "../../../../reports/model/commands/cluster.ts";
import { parseNumber } from "../../../spec/numbers.ts";
import {
  findNodePid,
  getNewNodeName,
  readNodeList,
} from "../../../stores/cluster/process-cluster.ts";
import { UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { adviseNewNode, appendSteps, listNextSteps, suggestName } from "./advice.ts";
import {
  isRingMember,
  printNextSteps,
  requireMembersUp,
  requireNoChange,
  sendChange,
} from "./change-steps.ts";
import { formatExportLine, readPredecessor, recordPredecessor } from "./folder.ts";
import {
  beginWithNewNode,
  type ChangedNodes,
  endBlockedChange,
  finishLocalChange,
  listChangedNodes,
} from "./local-change.ts";
import { formatRingShare } from "./status.ts";
import { type MemberSurvey, surveyMembers } from "./survey.ts";
import { AdminTarget, addTargetFlags, type TargetFlags } from "./target.ts";

const REPLACE_EXAMPLE = `
Examples:
  $ ringbench cluster replace n1 --gone --dir data
  $ ringbench cluster replace n1 n4 --gone --cluster 10.0.0.2:7101`;

const NO_CHANGE: RingChange = { moved: 0, ideal: 0, warnings: [] };

interface ChangeFlags extends TargetFlags {
  readonly dc?: string;
  readonly rack?: string;
  readonly capacity?: string;
  readonly gone?: true;
  readonly force?: true;
  readonly dryRun?: true;
  readonly json?: true;
}

export function createChangeCommands(context: CliContext): Command[] {
  const join = new Command("join")
    .description("add a running node that was started with seeds of this cluster")
    .argument("<id>", "name of the node")
    .option("--dc <name>", "data centre of the node", "dc1")
    .option("--rack <name>", "rack of the node (default: a rack of its own)")
    .option("--capacity <n>", "the node's share of the data, relative to other nodes", "1")
    .action((id: string, flags: ChangeFlags) => new ChangeCommand(context, flags).join(id));
  const leave = new Command("leave")
    .description("remove a node, and move its data to the remaining nodes")
    .argument("<id>", "name of the node")
    .argument("[others...]", "further nodes to remove in the same change")
    .option("--gone", "the nodes are permanently lost: do not wait for them")
    .action((id: string, others: string[], flags: ChangeFlags) => {
      return new ChangeCommand(context, flags).leave([id, ...others]);
    });
  const replace = new Command("replace")
    .description("replace a node with a new one")
    .argument("<old>", "the node to replace")
    .argument("[new]", "the new node, which must be running (default with --dir: start one)")
    .option("--gone", "the old node is permanently lost: do not wait for it")
    .addHelpText("after", REPLACE_EXAMPLE)
    .action((old: string, replacement: string | undefined, flags: ChangeFlags) => {
      return new ChangeCommand(context, flags).replace(old, replacement);
    });
  return [join, leave, replace].map((command) => {
    return addTargetFlags(command)
      .option("--dry-run", "show which data would move or be lost, and change nothing")
      .option("--force", "proceed even if replicas or writes may be lost")
      .option("--json", "print the result as one JSON document");
  });
}

/** Finds a node that runs outside the ring, as after an abandoned `add` or `replace`. */
function findSpare({ status }: MemberSurvey, dir: string, dc: string): string | undefined {
  return readNodeList(dir).find((node) => {
    return node.dc === dc && !isRingMember(status, node.id) && findNodePid(dir, node.id);
  })?.id;
}

class ChangeCommand {
  readonly #target: AdminTarget;
  readonly #flags: ChangeFlags;

  constructor(context: CliContext, flags: ChangeFlags) {
    this.#target = new AdminTarget(context, flags);
    this.#flags = flags;
  }

  async join(id: string): Promise<void> {
    const survey = await this.#prepare([], `join ${id}`);
    if (survey !== undefined) await this.#run(survey, { join: [this.#describeNewMember(id)] });
  }

  async leave(ids: readonly string[]): Promise<void> {
    const survey = await this.#prepare(ids, `leave ${ids.join(" ")}`);
    if (survey === undefined) return;
    await this.#run(survey, this.#flags.gone ? { gone: ids } : { leave: ids });
  }

  async replace(old: string, replacement: string | undefined): Promise<void> {
    const { dir, gone, dryRun } = this.#flags;
    const before = await surveyMembers(this.#target);
    const { members, joining } = before.status;
    const known = [...members, ...joining].find(({ id }) => id === old);
    if (known === undefined) return this.#reportReplaced(before, old, replacement);
    const args = `replace ${old} ${replacement ?? ""}`.trim();
    const survey = await this.#prepare([old], args, before);
    if (survey === undefined) return;
    const build = (id: string): Partial<ChangeProto> => {
      return { replace: { [old]: this.#describeNewMember(id) }, gone: gone ? [old] : [] };
    };
    if (replacement !== undefined) return this.#run(survey, build(replacement));
    const { dataCentre: dc, rack } = known;
    const spare = dir === undefined ? undefined : findSpare(survey, dir, dc);
    if (spare !== undefined) return this.#run(survey, build(spare));
    const name = dir === undefined ? suggestName(survey) : getNewNodeName(readNodeList(dir));
    if (dryRun) {
      const start = dir === undefined ? "you would start first" : "would be started";
      return this.#run(survey, build(name), `, which ${start}`);
    }
    // The preview rejects an impossible change before a process is started for it.
    await this.#send({ ...build(name), dryRun: true });
    if (dir === undefined) throw this.#createMissingNodeError(survey, old);
    const begin = (id: string) => this.#send(build(id));
    const started = await beginWithNewNode(this.#target, dir, { dc, racks: [rack] }, begin);
    await this.#finish(survey, started.response, { added: [started.id], removed: [old] });
  }

  /**
   * Handles the replacement of a node that is not in the ring, as when the command is repeated.
   * @throws UsageError unless the folder records this replacement: the name may be wrong, or the
   *         node may have left without a successor
   */
  #reportReplaced(
    { status, dir }: MemberSurvey,
    old: string,
    replacement: string | undefined,
  ): void {
    const ids = status.members.map(({ id }) => id);
    const successor = dir && ids.find((id) => readPredecessor(dir, id) === old);
    if (successor && (replacement ?? successor) === successor) {
      this.#print(NO_CHANGE, [
        `${old} has already been replaced by ${successor}; nothing was changed.`,
      ]);
      return;
    }
    const format = (args: string) => this.#target.formatCommand(args, dir);
    const cause = successor
      ? `It has already been replaced by ${successor}.`
      : "It has already been replaced or removed, or the name is wrong.";
    const add = dir === undefined ? "join NAME" : "add";
    const step = `Check the nodes with ${format("status")}; if one is missing, run ${format(add)}.`;
    const problem = `${old} is not in the ring, whose nodes are ${ids.join(", ")}`;
    throw new UsageError(appendSteps(problem, [cause, step]));
  }

  /**
   * Checks that a change can begin. Returns undefined if the change that was in progress has
   * already removed the nodes, as when an interrupted command is repeated.
   * @param args the subcommand and its arguments, without `--gone`
   * @param before a survey that the caller has just made
   */
  async #prepare(
    removed: readonly string[],
    args: string,
    before?: MemberSurvey,
  ): Promise<MemberSurvey | undefined> {
    const target = this.#target;
    const { dir, dryRun, force = false } = this.#flags;
    const gone = this.#flags.gone ? removed : [];
    let survey = before ?? (await surveyMembers(target));
    if (!dryRun && (dir !== undefined || !force)) this.#requireDead(survey, gone, args);
    if (dir !== undefined && !dryRun) {
      if (gone.some((id) => isRingMember(survey.status, id))) {
        survey = await endBlockedChange(target, survey, gone, force);
        if (!gone.some((id) => isRingMember(survey.status, id))) {
          this.#printCompleted(NO_CHANGE, { added: [], removed });
          return undefined;
        }
      }
      if (survey.status.step === "stable") requireMembersUp(target, survey, gone);
    }
    requireNoChange(target, survey);
    return survey;
  }

  #requireDead({ replies }: MemberSurvey, gone: readonly string[], args: string): void {
    const { dir } = this.#flags;
    for (const id of gone) {
      const pid = dir === undefined ? undefined : findNodePid(dir, id);
      if (!replies.has(id) && pid === undefined) continue;
      const reason = replies.has(id)
        ? `it still responds; let it hand over its data with ${this.#target.formatCommand(args)}`
        : `its process is running; if it hangs, end it with \`kill -9 ${pid}\`, and retry`;
      throw createChangeError(`cannot declare ${id} gone, because ${reason}`);
    }
  }

  #createMissingNodeError(survey: MemberSurvey, old: string): UsageError {
    const name = suggestName(survey);
    const isRemote = survey.dir === undefined;
    const args = `replace ${old}${isRemote ? ` ${name}` : ""}${this.#flags.gone ? " --gone" : ""}`;
    const command = this.#target.formatCommand(args, survey.dir);
    const steps = isRemote ? [adviseNewNode(this.#target, survey, name)] : [];
    const problem = "without --dir, replace requires the name of a new node";
    return new UsageError(appendSteps(`${problem}: run ${command}`, steps));
  }

  /** @param remark follows the name of the new node in the preview of a replacement */
  async #run(survey: MemberSurvey, request: Partial<ChangeProto>, remark = ""): Promise<void> {
    const nodes = listChangedNodes(request);
    const spare = nodes.added.find((id) => !isRingMember(survey.status, id));
    const steps = listNextSteps(this.#target, survey, spare);
    if (steps.length === 0 && spare !== undefined) {
      const [old] = nodes.removed;
      const local = this.#target.formatCommand(old ? `replace ${old}` : "add", survey.dir);
      const remote = adviseNewNode(this.#target, survey, spare);
      steps.push(survey.dir === undefined ? remote : `${local} starts a new node by itself.`);
    }
    const response = await this.#send(request, steps);
    if (this.#flags.dryRun && !this.#flags.json && request.replace !== undefined) {
      this.#target.context.out(
        `would replace ${nodes.removed[0]} with ${nodes.added[0]}${remark}\n`,
      );
    }
    await this.#finish(survey, response, nodes);
  }

  #send(request: Partial<ChangeProto>, steps: readonly string[] = []): Promise<RingChange> {
    const { force = false, dryRun = false } = this.#flags;
    return sendChange(this.#target, (admin) => admin.change({ force, dryRun, ...request }), steps);
  }

  async #finish(survey: MemberSurvey, response: RingChange, nodes: ChangedNodes): Promise<void> {
    const target = this.#target;
    const { dir, dryRun, gone } = this.#flags;
    const [added] = nodes.added;
    const [removed] = nodes.removed;
    if (survey.dir !== undefined && !dryRun && added !== undefined && removed !== undefined) {
      recordPredecessor(survey.dir, added, removed);
    }
    if (dir !== undefined && !dryRun) {
      await finishLocalChange(target, survey, response, nodes);
      this.#printCompleted(response, nodes);
      return;
    }
    const moved = `${formatRingShare(response.moved)} of the ring`;
    this.#print(response, [`${dryRun ? "would move" : "moves"} ${moved}`, ...response.warnings]);
    if (dryRun) return;
    if (survey.down.some((id) => !gone || !nodes.removed.includes(id)))
      await printNextSteps(target);
    else
      target.context.warn(`the change has begun; follow it with ${target.formatCommand("status")}`);
  }

  #printCompleted(response: RingChange, { added, removed }: ChangedNodes): void {
    this.#print(response, [
      ...response.warnings,
      ...added.map((id) => `${id} is in the ring, and has its data.`),
      ...removed.map((id) => `${id} is out of the ring, and stays stopped. No file was deleted.`),
      `For clients:\n${formatExportLine(this.#flags.dir!).trim()}`,
    ]);
  }

  #print(response: RingChange, lines: readonly string[]): void {
    const text = this.#flags.json ? JSON.stringify(response) : lines.join("\n");
    this.#target.context.out(`${text}\n`);
  }

  #describeNewMember(id: string) {
    const { dc = "", rack = "", capacity = "0" } = this.#flags;
    return { id, dataCentre: dc, rack, capacity: parseNumber("--capacity", capacity, { min: 0 }) };
  }
}
