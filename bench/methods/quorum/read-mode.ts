// Words the mode of a client's reads, in the forms in which a user types it.

import { READ_MODE } from "../../../cluster/client/options.ts";
import type { ReadMode } from "../../../cluster/wire/message.ts";
import { joinWithConjunction } from "../../../reports/format.ts";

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

/** Returns sentences on how to set a mode that is not the default. */
export function explainHowToSet(mode: ReadMode): string {
  const changes = listChanges(mode);
  const flags = changes.map(({ name, text }) => `${FLAGS[name]} ${text}`).join(" ");
  const fields = changes.map(({ name, text }) => `${name}: ${text}`).join(", ");
  return (
    `To set it, give reads ${formatModeOption(mode)}. ` +
    `On a cluster, \`engines\` and \`ycsb run\` take \`${flags}\`. ` +
    `An experiment takes \`consistency: {${fields}}\`.`
  );
}
