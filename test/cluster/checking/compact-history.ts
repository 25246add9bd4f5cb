// A compact notation for short histories, which keeps tests readable.
//
// Each whitespace-separated token is one event. It begins with a letter that names the process:
//  - `a?put:x=1`: process a invokes a put of value 1 to key x;
//  - `a!`: its operation succeeds;
//  - `a!=1,2`: its get succeeds, and returns the siblings 1 and 2;
//  - `a~`: its operation ends with an unknown outcome (`info`);
//  - `a-`: its operation fails.
//
// `<c` after an invocation passes the causal context c, and `>c` after a completion returns it.

import type {
  EventType,
  HistoryEvent,
  HistoryFunction,
} from "../../../cluster/checking/history.ts";

const EVENT_TOKEN =
  /^([a-z])([?!~-])(?:(get|put|delete|cas):(\w+))?(?:=([\w,:]*))?(?:<(\w+))?(?:>(\w+))?$/;
const TYPES: Readonly<Record<string, EventType>> = {
  "?": "invoke",
  "!": "ok",
  "~": "info",
  "-": "fail",
};

export function parseCompactHistory(text: string): HistoryEvent[] {
  const open = new Map<string, { f: HistoryFunction; key: string; value: string | undefined }>();
  return text
    .trim()
    .split(/\s+/)
    .map((token, index) => {
      const match = EVENT_TOKEN.exec(token);
      if (match === null) throw new Error(`invalid event: ${token}`);
      const [, process, mark, functionName, keyName, value, ctxIn, ctxOut] = match;
      const type = TYPES[mark!]!;
      const invocation = { f: functionName as HistoryFunction, key: keyName!, value };
      if (type === "invoke") open.set(process!, invocation);
      const { f, key, value: written } = open.get(process!) ?? invocation;
      const isRead = f === "get" && type === "ok";
      const siblings = (value ?? "").split(",").filter((sibling) => sibling !== "");
      return {
        index,
        time: index * 1000,
        process: process!.charCodeAt(0) - 97,
        session: process!,
        type,
        f,
        key,
        ...(isRead ? { siblings } : {}),
        ...(f === "cas" ? { value: written!.split(",") as [string, string] } : {}),
        ...(f === "put" && written !== undefined ? { value: written } : {}),
        ...(ctxIn === undefined ? {} : { ctxIn }),
        ...(ctxOut === undefined ? {} : { ctxOut }),
      };
    });
}
