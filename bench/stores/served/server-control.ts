// How another process asks the one that runs the servers of a folder to do something with them: at
// a socket in that folder, which only its user can reach.

import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { text } from "node:stream/consumers";
import { StoreError, type StoreErrorCode } from "../../system/store-error.ts";
import { CONTROL } from "./server-folder.ts";

export interface ServerCommand {
  /** What is to be done: kill. */
  readonly action: string;
  /** With which server. */
  readonly name: string;
}

type Answer =
  | { readonly done: string }
  | { readonly code: StoreErrorCode; readonly message: string };

const socketIn = (dir: string) => path.join(dir, CONTROL, "socket");

/**
 * Carries out what others ask, until the function that it resolves to is called. Rejects when there
 * can be no socket, as in a folder with a long path.
 *
 * @param carryOut resolves to what was done, in a line for who asked; may reject with StoreError
 */
export async function serveCommands(
  dir: string,
  carryOut: (command: ServerCommand) => Promise<string>,
): Promise<() => void> {
  const folder = path.join(dir, CONTROL);
  // That of a process that was killed.
  fs.rmSync(folder, { recursive: true, force: true });
  fs.mkdirSync(folder, { mode: 0o700 });
  const sockets = new Set<net.Socket>();
  const server = net.createServer({ allowHalfOpen: true }, (socket) => {
    sockets.add(socket);
    socket.on("close", () => sockets.delete(socket));
    // Who asked has gone, and what he wanted is done all the same.
    socket.on("error", () => {});
    let question = "";
    socket.setEncoding("utf8");
    socket.on("data", (part) => {
      question += part;
    });
    socket.on("end", async () => {
      socket.end(JSON.stringify(await answerTo(question, carryOut)));
    });
  });
  const close = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
    fs.rmSync(folder, { recursive: true, force: true });
  };
  try {
    server.listen(socketIn(dir));
    await once(server, "listening");
  } catch (error) {
    close();
    throw error;
  }
  return close;
}

async function answerTo(
  question: string,
  carryOut: (command: ServerCommand) => Promise<string>,
): Promise<Answer> {
  try {
    return { done: await carryOut(JSON.parse(question) as ServerCommand) };
  } catch (error) {
    const { code, message } = error as StoreError;
    return { code: error instanceof StoreError ? code : "STORE_REFUSED", message };
  }
}

/**
 * Asks the process that runs the servers of this folder, and resolves to what was done. Rejects
 * with its StoreError, and with STORE_UNREACHABLE if there is none.
 */
export async function sendCommand(dir: string, command: ServerCommand): Promise<string> {
  const socket = net.connect(socketIn(dir));
  socket.end(JSON.stringify(command));
  let told = "";
  try {
    told = await text(socket);
  } catch (cause) {
    const cure = "`ringbench stores up` starts some";
    throw new StoreError("STORE_UNREACHABLE", `no servers of yours run in ${dir}: ${cure}`, {
      cause,
    });
  }
  if (told === "") {
    throw new StoreError(
      "STORE_LOST",
      `the servers of ${dir} ended before ${command.action} was done`,
    );
  }
  const given = JSON.parse(told) as Answer;
  if ("done" in given) return given.done;
  throw new StoreError(given.code, given.message);
}
