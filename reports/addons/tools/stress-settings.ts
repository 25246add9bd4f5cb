// Reads the settings that cassandra-stress and cql-stress print before a run, as labels.
//
// Sources: printSettings in StressSettings.java and StressProfile.java of apache/cassandra, and
// print_settings in settings/mod.rs of scylladb/cql-stress. A section is a line such as `Columns:`,
// and its settings are indented. A statement of a profile stands between two lines of `***`.

const ENTRY = /^([A-Za-z][\w ().-]*):(?: +(.*))?$/;
/**
 * These say what is logged and drawn, and which files and numbers of threads are used. The content
 * of a profile is printed too, and the threads of a step are in its name.
 */
const NOT_WORK =
  /^(?:log|graph|reporting|jmx|port|send ?to ?daemon) |^rate (?:auto|m.. threads)$|profile file$/;

/** The user names the entries of these sections, and a query called `by_host` is no host. */
const NAMED_BY_USER = /^(?:generator configs|query definitions|token range queries)(?= )/;

/** Returns the settings by section and name in lower case: `columns size distribution`. */
export function readStressSettings(lines: readonly string[]): Map<string, string> {
  const settings = new Map<string, string>();
  let sections: { readonly name: string; readonly indent: number }[] = [];
  let statement: string[] | undefined;
  const set = (names: readonly string[], value: string) => {
    const key = [...sections.map(({ name }) => name), ...names].join(" ").toLowerCase();
    const [section] = NAMED_BY_USER.exec(key) ?? [];
    if (section !== undefined) {
      const earlier = settings.get(section)?.split(" | ") ?? [];
      const entry = `${names.join(" ")} ${normalizeValue(value)}`;
      settings.set(section, [...earlier, entry].sort().join(" | "));
    } else if (!NOT_WORK.test(key)) {
      settings.set(key, normalizeValue(value));
    }
  };
  for (const line of lines) {
    const text = line.trim();
    const indent = line.search(/\S/);
    const [, name, value] = ENTRY.exec(text) ?? [];
    if (statement !== undefined) {
      statement.push(text.replace(/\*{3}$/, ""));
      if (!text.endsWith("***")) continue;
      set([], statement.join(" "));
      statement = undefined;
    } else if (text === "***") {
      statement = [];
    } else if (text === "" || text.startsWith("*")) {
      sections = [];
    } else if (name === undefined) {
      // Version 3 prints the transport as `truststore=null; ssl-protocol=TLS`.
      const pairs = sections.length > 0 ? text.matchAll(/(?:^|; )([\w-]+)=([^;]+)/g) : [];
      for (const [, key, option] of pairs) set([key!], option!);
    } else if (value === undefined) {
      sections = [...sections.filter((section) => section.indent < indent), { name, indent }];
    } else {
      // A copy may have lost its indentation, so the outermost section remains.
      sections = sections.filter((section, depth) => depth === 0 || section.indent < indent);
      if (indent > 0 || sections.length > 0) set([name], value);
    }
  }
  return removeKeyspace(settings);
}

/** Java prints a map in the order of its hashes, and some objects with their address. */
function normalizeValue(value: string): string {
  return value
    .replace(/\s+/g, " ")
    .replace(/(?<=\w)@[\da-f]{5,8}\b/g, "")
    .replace(/\{([^{}]*)\}/g, (_, entries: string) => `{${entries.split(", ").sort().join(", ")}}`)
    .trim();
}

/** Each version may have a keyspace of its own, which the statements of a profile repeat. */
function removeKeyspace(settings: Map<string, string>): Map<string, string> {
  const keyspace = settings.get("keyspace name");
  const replace = (value: string) =>
    value.replace(/\w+/g, (word) => (word === keyspace ? "KEYSPACE" : word));
  return new Map([...settings].map(([key, value]) => [key, replace(value)]));
}
