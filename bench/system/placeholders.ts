// Finds the placeholders that the redactor has left in a shared result or command. Measuring with
// one of them would use `***` as a password, or write into a folder named `...`.

import { HIDDEN_HOST } from "../../reports/redaction/hosts.ts";
import { getOwnName, HIDDEN, isHidden } from "../../reports/redaction/names.ts";
import { ELSEWHERE, Paths } from "../../reports/redaction/paths.ts";
import { NOWHERE } from "../../reports/redaction/redactor.ts";
import { Secrets } from "../../reports/redaction/secrets.ts";
import { mapTexts } from "../../reports/redaction/walk.ts";
import { UsageError } from "./usage.ts";

export interface Placeholder {
  readonly kind: "secret" | "path" | "host";
  /** The name for `run --supply`, such as `password`, `password2`, `mine.ts` or `host-1`. */
  readonly name: string;
  /** As it stands in the document. */
  readonly text: string;
}

/** @param fill returns the value of a placeholder, or undefined to leave it */
export function fillPlaceholders<T>(
  document: T,
  fill: (placeholder: Placeholder) => string | undefined,
): T {
  // Secrets come last, so that a value that looks like another placeholder stays as it is.
  const withPaths = new Paths(document, NOWHERE).map(document, ({ folder, name }) => {
    const text = folder + name;
    if (!text.startsWith(ELSEWHERE)) return text;
    return fill({ kind: "path", name: text.slice(ELSEWHERE.length), text }) ?? text;
  });
  const fillHost = (text: string) =>
    fill({ kind: "host", name: text.split(".")[0]!, text }) ?? text;
  const withHosts = mapTexts(withPaths, { text: (text) => text.replace(HIDDEN_HOST, fillHost) });
  return new Secrets(withHosts).mapNamed(withHosts, (value, setting) => {
    const text = String(value);
    if (!isHidden(text) || setting === "") return value;
    const name = getOwnName(setting) + text.slice(HIDDEN.length);
    return fill({ kind: "secret", name, text }) ?? text;
  });
}

export function listPlaceholders(document: unknown): Placeholder[] {
  const found = new Map<string, Placeholder>();
  fillPlaceholders(document, (placeholder) => void found.set(placeholder.name, placeholder));
  return [...found.values()];
}

/** Throws UsageError if a command or an experiment was copied with its placeholders. */
export function refusePlaceholders(document: unknown): void {
  const wanted = listPlaceholders(document).map(({ kind, name, text }) => {
    return `${text} with ${kind === "secret" ? `the value of ${name}` : `the real ${kind}`}`;
  });
  if (wanted.length === 0) return;
  throw new UsageError(
    `these settings were shared without their secrets and paths; replace ${wanted.join(", and ")}`,
  );
}
