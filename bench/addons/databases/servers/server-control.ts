// The control channel through which another process sends commands (such as kill) to the process
// that runs a group of local servers. It is a Unix socket in the servers' directory, accessible
// only to the owning user.

import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { text } from "node:stream/consumers";
import { StoreError, type StoreErrorCode } from "../../../system/store-error.ts";
import { CONTROL_DIR } from "./server-folder.ts";

export interface ServerCommand {
  /** The action to perform, such as "kill". */
  readonly action: string;
  /** The name of the target server. */
  readonly name: string;
}

type Reply =
  { readonly done: string } | { readonly code: StoreErrorCode; readonly message: string };

const getSocketPath = (dir: string) => path.join(dir, CONTROL_DIR, "socket");

/**
 * Serves commands on the control socket, and resolves to a function that stops serving. Rejects if
 * the socket cannot be created, for example because the directory path is too long.
 *
 * @param execute executes a command and resolves to a one-line summary for the client; may reject
 *        with StoreError
 */
export async function serveCommands(
  dir: string,
  execute: (command: ServerCommand) => Promise<string>,
): Promise<() => void> {
  const folder = path.join(dir, CONTROL_DIR);
  // Remove any socket left behind by a process that was killed.
  fs.rmSync(folder, { recursive: true, force: true });
  fs.mkdirSync(folder, { mode: 0o700 });
  const sockets = new Set<net.Socket>();
  const server = net.createServer({ allowHalfOpen: true }, (socket) => {
    sockets.add(socket);
    socket.on("close", () => sockets.delete(socket));
    // If the client disconnects, the command is still completed.
    socket.on("error", () => {});
    let request = "";
    socket.setEncoding("utf8");
    socket.on("data", (chunk) => {
      request += chunk;
    });
    socket.on("end", async () => {
      socket.end(JSON.stringify(await handleRequest(request, execute)));
    });
  });
  const close = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
    fs.rmSync(folder, { recursive: true, force: true });
  };
  try {
    server.listen(getSocketPath(dir));
    await once(server, "listening");
  } catch (error) {
    close();
    throw error;
  }
  return close;
}

async function handleRequest(
  request: string,
  execute: (command: ServerCommand) => Promise<string>,
): Promise<Reply> {
  try {
    return { done: await execute(JSON.parse(request) as ServerCommand) };
  } catch (error) {
    const { code, message } = error as StoreError;
    return { code: error instanceof StoreError ? code : "STORE_REFUSED", message };
  }
}

/**
 * Sends a command to the process that runs the servers in this directory, and resolves to its
 * summary. Rejects with the StoreError from that process, or with STORE_UNREACHABLE if no such
 * process is running.
 */
export async function sendCommand(dir: string, command: ServerCommand): Promise<string> {
  const socket = net.connect(getSocketPath(dir));
  socket.end(JSON.stringify(command));
  let replyJson = "";
  try {
    replyJson = await text(socket);
  } catch (cause) {
    const advice = "start them with `ringbench stores up`";
    throw new StoreError(
      "STORE_UNREACHABLE",
      `no servers owned by this user are running in ${dir}; ${advice}`,
      {
        cause,
      },
    );
  }
  if (replyJson === "") {
    throw new StoreError(
      "STORE_LOST",
      `the servers in ${dir} exited before ${command.action} completed`,
    );
  }
  const reply = JSON.parse(replyJson) as Reply;
  if ("done" in reply) return reply.done;
  throw new StoreError(reply.code, reply.message);
}
