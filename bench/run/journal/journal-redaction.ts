// Keeps secrets and paths out of a journal, which lies in the folder that a user shares.
//
// A journal must notice that a secret or a folder has changed, so each placeholder has a digest of
// its value. The command that resumes knows the values, and puts them back when it reads a line. A
// placeholder of any other value stays, so its run differs from all planned runs. The lines of
// earlier releases have the plain values, and need no translation.

import { scryptSync } from "node:crypto";
import { toRedactedJson } from "../../../reports/redaction/commands.ts";
import { HIDDEN, isHidden } from "../../../reports/redaction/names.ts";
import { ELSEWHERE, type FoundPath } from "../../../reports/redaction/paths.ts";
import {
  createRedactor,
  type Redact,
  type RedactorOptions,
} from "../../../reports/redaction/redactor.ts";
import { mapTexts } from "../../../reports/redaction/walk.ts";
import { computeSha256 } from "../../system/package-info.ts";
import { describeSurroundings } from "../../system/redaction.ts";

const PLACEHOLDER = /\*\*\*[\da-f]{4}_*|\.\.\.\/[\da-f]{12}\//g;

/** Countless passwords share a digest of 16 bits, and scrypt makes each guess slow. */
const SECRET_DIGEST_BYTES = 2;

export function digestSecret(value: string | number): string {
  const digest = scryptSync(JSON.stringify(value), "ringbench journal", SECRET_DIGEST_BYTES);
  return HIDDEN + digest.toString("hex");
}

export class JournalRedaction {
  readonly #redact: Redact;
  readonly #values = new Map<string, string | number>();
  readonly #placeholders = new Map<string | number, string>();

  /** @param plan everything that the command knows of its runs */
  constructor(plan: object) {
    const local = describeSurroundings();
    // The machine that merges shards must know each placeholder, even if it lacks that folder.
    const exists = (file: string) => file.endsWith("/") || local.exists(file);
    // Rows have the values as they were given, and the plan has them without credentials.
    const source = [plan, JSON.parse(toRedactedJson(plan))];
    const options: RedactorOptions = {
      mapSecret: (value) => this.#hideSecret(value),
      mapPath: (found) => this.#hideFolder(found),
    };
    this.#redact = createRedactor(source, { ...local, exists }, options);
    this.#redact(source);
  }

  /** Redacts a line of JSON. */
  hide(line: string): string {
    return JSON.stringify(this.#redact(JSON.parse(line)));
  }

  /** Undoes `hide` for the values that this command knows. */
  restore(line: string): string {
    if (line.search(PLACEHOLDER) < 0) return line;
    const restoreText = (text: string) => {
      // A setting that is a number becomes a number again.
      const whole = this.#values.get(text);
      return whole ?? text.replace(PLACEHOLDER, (each) => String(this.#values.get(each) ?? each));
    };
    return JSON.stringify(mapTexts(JSON.parse(line), { text: restoreText }));
  }

  #hideSecret(value: string | number): string | number {
    if (isHidden(String(value))) return value;
    // A label has a numeric secret as text, which must be restored too.
    if (typeof value === "number") this.#hideSecret(String(value));
    return this.#placeholders.getOrInsertComputed(value, () => {
      let placeholder = digestSecret(value);
      while (this.#values.has(placeholder)) placeholder += "_";
      this.#values.set(placeholder, value);
      return placeholder;
    });
  }

  #hideFolder({ folder, name }: FoundPath): string {
    if (folder.startsWith(ELSEWHERE) || /^\.\/(?!.*\.\.\/)/.test(folder)) return folder + name;
    // The name of a home folder is that of its user.
    const [hidden, shown] = /^\/(?:home|Users)\/$/.test(folder)
      ? [folder + name, ""]
      : [folder, name];
    const placeholder = `${ELSEWHERE}${computeSha256(hidden).slice(0, 12)}/`;
    this.#values.set(placeholder, hidden);
    return placeholder + shown;
  }
}

/** Earlier releases wrote some secrets of a command as a plain `***`, which fits any value. */
export function isSamePlan(recorded: string | undefined, plan: string): boolean {
  if (recorded === undefined || !/\*\*\*[^\da-f]/.test(recorded)) return recorded === plan;
  const parts = recorded.split(/\*\*\*(?![\da-f])/).map(RegExp.escape);
  return new RegExp(`^${parts.join(String.raw`(?:[^"\\]|\\.)*`)}$`).test(plan);
}
