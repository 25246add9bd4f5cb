// The worker's side of worker-process.ts. It serves one request at a time, is idle in between,
// and exits when the runner disconnects.

import module from "node:module";
import {
  type RequestMap,
  type SerializedError,
  TASK_VARIABLE,
  type WorkerRequest,
  type WorkerResponse,
} from "./messages.ts";

/**
 * One handler per kind of request. `ask` is the type of its arguments, `answer` of its response.
 */
export type Handlers<Requests extends RequestMap<Requests>> = {
  readonly [Kind in keyof Requests]: (
    args: Requests[Kind]["ask"],
  ) => Promise<Requests[Kind]["answer"]>;
};

/** Returns the task with which the runner has started this process. */
export function readTask<Task>(): Task {
  const task = JSON.parse(process.env[TASK_VARIABLE]!) as Task;
  // The processes that this one starts must not inherit it.
  delete process.env[TASK_VARIABLE];
  return task;
}

/**
 * @param onInterrupt called to end the current request early
 * @param listHelpers returns the processes that are to be stopped or killed with this one
 */
export function serveRequests<Requests extends RequestMap<Requests>>(
  handlers: Handlers<Requests>,
  onInterrupt: () => void = () => {},
  listHelpers: () => readonly number[] = () => [],
): void {
  process.on("message", async (request: WorkerRequest) => {
    if (request.kind === "interrupt") {
      onInterrupt();
      return;
    }
    let response: WorkerResponse;
    try {
      const { kind, ask: args } = request as { readonly kind: keyof Requests; readonly ask: never };
      const answer = await handlers[kind](args);
      response = { kind: "done", answer, helpers: listHelpers() };
    } catch (error) {
      const { code, message, file, offset } = error as Required<SerializedError>;
      response = { kind: "failed", error: { code, message, file, offset } };
    }
    // Node saves its compile cache only on a normal exit, and this process may be killed as soon as
    // it has responded.
    module.flushCompileCache();
    send(response);
  });
  process.on("disconnect", () => process.exit());
}

/** The runner shows the last lines of standard error, where Node would print only its version. */
export function describeUncaughtErrors(describe: (error: unknown) => string): void {
  process.on("uncaughtException", (error) => {
    process.stderr.write(`uncaught ${describe(error)}\n`);
    process.exit(1);
  });
}

/** Sends a progress notification to the runner while a request is in progress. */
export function sendNote(note: unknown): void {
  send({ kind: "note", note });
}

function send(response: WorkerResponse): void {
  process.send!(response);
}
