// Words the mode of a client's reads, in the forms in which a user types it.

import { READ_MODE } from "../../../../cluster/client/options.ts";
import type { ReadMode } from "../../../../cluster/wire/message.ts";
import { joinWithConjunction } from "../../../../reports/format.ts";
import type { QuorumRow } from "../../../../reports/model/commands/quorum.ts";

/** The fields of a mode, each with its flag. Experiments use the names of the fields. */
const FLAGS: Readonly<Record<keyof ReadMode, string>> = {
  fanOut: "--fan-out",
  hedge: "--hedge",
  digests: "--digests",
  repair: "--repair",
};

function listChanges(mode: ReadMode) {
  const names = Object.keys(FLAGS) as (keyof ReadMode)[];
  return names
    .filter((name) => mode[name] !== READ_MODE[name])
    .map((name) => {
      const value = mode[name];
      const text = typeof value === "string" ? value : value ? "on" : "off";
      return { name, value, text };
    });
}

export function isDefaultMode(mode: ReadMode): boolean {
  return listChanges(mode).length === 0;
}

/** Whether a setting is judged by another run than that of the survey. */
export function hasOwnClient({ client }: QuorumRow): boolean {
  return client?.rejected !== undefined;
}

/** Formats the option of the client: `mode: { digests: false }`. */
export function formatModeOption(mode: ReadMode): string {
  const fields = listChanges(mode).map(({ name, value }) => `${name}: ${JSON.stringify(value)}`);
  return `\`mode: { ${fields.join(", ")} }\``;
}

/** Names what a mode lacks: `without digests and read repair`. Empty if it has both. */
export function nameOmissions({ digests, repair }: ReadMode): string {
  const omitted = [...(digests ? [] : ["digests"]), ...(repair === "off" ? ["read repair"] : [])];
  return omitted.length === 0 ? "" : `without ${joinWithConjunction(omitted)}`;
}

/** Names how a mode differs from the default: `using fan-out r, without digests`. */
export function nameChanges(mode: ReadMode): string {
  const fanOut = mode.fanOut === "r" ? `using fan-out r${mode.hedge ? " and hedging" : ""}` : "";
  return [fanOut, nameOmissions(mode)].filter(Boolean).join(", ");
}

/** Names the client that has a mode: `a client without digests`. */
export function nameClient(mode: ReadMode): string {
  return isDefaultMode(mode) ? "a default client" : `a client ${nameChanges(mode)}`;
}

/** Returns sentences on how to set a quorum with a mode that is not the default. */
export function explainHowToSet(row: QuorumRow, mode: ReadMode): string {
  const { level, readLevel: r = row.r, writeLevel: w = row.w } = row;
  const quorum = Object.entries(level === null ? { r, w } : { level });
  const changes = [
    ...quorum.map(([name, text]) => ({ name, flag: `--${name}`, text })),
    ...listChanges(mode).map(({ name, text }) => ({ name, flag: FLAGS[name], text })),
  ];
  const flags = changes.map(({ flag, text }) => `${flag} ${text}`).join(" ");
  const fields = changes.map(({ name, text }) => `${name}: ${text}`).join(", ");
  return (
    `In your client, give reads ${formatModeOption(mode)}, and change nothing else. ` +
    `On a cluster, \`engines\` and \`ycsb run\` take \`${flags}\`. ` +
    `An experiment takes \`consistency: {${fields}}\`.`
  );
}
