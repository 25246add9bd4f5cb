// Gives the writes of gRPC clients their request ids. Replicas see all callers as one client.
//
// While a write is open, replicas retain the ids of all later writes (client/write-ids.ts). A write
// may wait for as long as its client does not read, so it counts as open only during an attempt.

import { WriteIds } from "../../client/write-ids.ts";
import type { RandomStream } from "../../runtime.ts";
import type { RequestId } from "../../versioning/dvv-set.ts";
import type { ClientAnswer, ClientMessage, FinishedWritesMessage } from "../../wire/message.ts";
import { Kind } from "../../wire/message.ts";

/** The fields of a write until its first attempt starts. */
export const UNNUMBERED = { id: { client: 1, number: 0 }, openFrom: 0 } as const;

/** Numbers the attempts of one request. It does nothing for a read. */
interface NumberedRequest {
  /** Returns the message to send in an attempt that starts now. */
  readonly start: (message: ClientMessage) => ClientMessage;
  /** Ends the attempt, if it has started. Without an answer, its outcome is unknown. */
  readonly end: (answer?: ClientAnswer) => void;
}

export class WriteNumbering {
  readonly #ids: WriteIds;
  /** The numbers of the open writes, in ascending order. */
  readonly #open = new Set<number>();

  constructor(random: RandomStream, report: (message: FinishedWritesMessage) => void) {
    this.#ids = new WriteIds(random, report);
  }

  beginRequest({ kind }: ClientMessage): NumberedRequest {
    let fields: { readonly id: RequestId; readonly openFrom: number } | undefined;
    return {
      start: (message) => {
        if (!("id" in message)) return message;
        fields ??= this.#openWrite();
        return { ...message, ...fields };
      },
      end: (answer) => {
        if (fields === undefined || !this.#open.delete(fields.id.number)) return;
        const isRetried = answer === undefined || mayBeDuplicated(kind, answer);
        this.#ids.finish(fields.id, isRetried);
        // A retry needs the same id only if this attempt may have taken effect.
        if (!isRetried) fields = undefined;
      },
    };
  }

  #openWrite(): { id: RequestId; openFrom: number } {
    const id = this.#ids.begin();
    const [openFrom = id.number] = this.#open.add(id.number);
    return { id, openFrom };
  }
}

function mayBeDuplicated(kind: ClientMessage["kind"], answer: ClientAnswer): boolean {
  if (answer.error !== undefined) return answer.error.fate === "unknown";
  return kind === Kind.put && answer.kind === Kind.answer && !answer.isSwapped;
}
