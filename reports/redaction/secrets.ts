// Finds the secrets in a document, in three steps:
//
//  1. A field with a secret's name gives its exact value.
//  2. A text gives the values that follow such a name, as in `password=VALUE`, and the credentials
//     of addresses. A value from step 1 shows where the secret ends, even if it has spaces.
//  3. An error message may quote a secret without its name, so the values are also replaced where
//     they stand alone. A value that the document also uses as ordinary data, such as `lsm` or
//     `1000`, is spared there, because replacing it would damage the data and reveal the secret.

import querystring from "node:querystring";
import { CREDENTIALS, mapCommandSecrets, PASSWORD_FLAGS } from "./commands.ts";
import { getOwnName, HIDDEN, isHidden, isSecret, SERVICE_TOKEN } from "./names.ts";
import {
  type Field,
  isMessage,
  isSourceCode,
  mapTexts,
  toAlternatives,
  type Visitor,
} from "./walk.ts";

/** Returns what a secret is replaced with. Only the value of a field can be or become a number. */
export type MapSecret = (value: string | number, name: string) => string | number;

/** The name of the credentials in the address that an engine's setting holds. */
const LOGIN = "credentials";

/** Matches `name=`, `name: `, `"name":` and `name `, with a quote that opens the value. */
const NAME = /(?<![\w.-])([\w.-]+)(["']? *(?:={1,3}|:) *| +)(["'`]?)/g;
const PROGRAM_FLAG = new RegExp(
  [...PASSWORD_FLAGS]
    .map(([program, flag]) => `(?<=\\b${program} (?:[^|;&]{0,200} )?${flag} )[^\\s'"]+`)
    .join("|"),
  "g",
);
/** Matches the password in the addresses of Go's MySQL driver and of Oracle, which have no `://`. */
const DSN_PASSWORD = /(?<=\w:)[^\s:]+(?=@(?:tcp|unix)\()|(?<=jdbc:oracle:\w+:[\w.-]+\/)\S+(?=@)/g;
const TOKEN = new RegExp(`${SERVICE_TOKEN.source}[\\w.-]{10,}|(?<=\\bBearer )[\\w.~+/=-]{8,}`, "g");
/** In a sentence, an address ends at the next space or quote. */
const QUOTED_CREDENTIALS = /(?<=\w:\/\/)(?:[^\s"'`/@]*:(?!\d+\/)[^\s"'`]*|[^\s"'`/]+)@/g;
/** Matches a string that code assigns to a name, also as its fallback or a setting's default. */
const LITERAL = new RegExp(
  String.raw`(?<![\w$])(([\w$]+)["']?\s*` +
    String.raw`(?::\s*\w+\s*=|[:=]|\?\?|\|\||:\s*\{[^{}]*?\bdefault:)\s*` +
    "[\"'`])([^\"'`$\\n]+)(?=[\"'`])",
  "g",
);
/** These fields have engines with their settings, as the user typed them. */
const TYPED_FIELDS = new Set(["command", "engines", "setting"]);
/** The fields whose values name what was measured. */
const NAMING_FIELDS = new Set(["engine", "engines", "benchmark", "benchmarks", "name", "workload"]);

export class Secrets {
  /** The names of each secret, by its value. */
  readonly #names = new Map<string, Set<string>>();
  /** The secrets that stand in no setting, such as those of the environment. */
  readonly #unnamed = new Set<string>();
  readonly #logins = new Set<string>();
  readonly #ordinary = new Set<string>();
  #known = /(?!)/y;
  #inMessages = /(?!)/g;
  #inCode = /(?!)/g;
  #anywhere = /(?!)/g;

  /** @param variables the environment, whose secrets an engine or a command may have printed */
  constructor(document: unknown, variables: Readonly<Record<string, string | undefined>> = {}) {
    const learn: MapSecret = (value, name) => {
      const text = String(value);
      if (name === "") this.#unnamed.add(text);
      else if (!isHidden(text)) this.#names.getOrInsert(text, new Set()).add(getOwnName(name));
      return value;
    };
    const naming = new Set<string>();
    const readField = <T extends string | number>(value: T, field: Field): T => {
      const text = String(value);
      if (isSecret(field.name, text)) learn(value, field.name);
      else if (isSourceCode(field)) return value;
      else if (text.includes("://")) this.#learnCredentials(text, field);
      else if (!isMessage(field) && field.name !== "command") this.#ordinary.add(text);
      if (NAMING_FIELDS.has(field.name)) for (const word of text.split(/[ ,]/)) naming.add(word);
      return value;
    };
    mapTexts(document, { text: readField, number: readField });
    this.#known = new RegExp(`(?:${toAlternatives(this.#names.keys())})(?!\\w)`, "y");
    mapTexts(document, this.#createVisitor(learn));
    for (const [name, value = ""] of Object.entries(variables))
      if (isSecret(name, value)) this.#unnamed.add(value);
    const values = [...this.#names.keys(), ...this.#unnamed].filter((value) => !naming.has(value));
    const words = values.filter((value) => value.length >= 4 && !this.#ordinary.has(value));
    this.#anywhere = new RegExp(toAlternatives(values.filter(isDistinctive)), "g");
    this.#inCode = new RegExp(
      `(?<=["'])(?:${toAlternatives(words)})(?=["'])|${this.#anywhere.source}`,
      "g",
    );
    this.#inMessages = new RegExp(
      `(?<!\\w|\\d[.,])(?:${toAlternatives(words)})(?![\\w=]|[.,]\\d)|${this.#anywhere.source}`,
      "g",
    );
  }

  /** Returns a function that gives each secret its placeholder, such as `***` or `***2`. */
  number(): MapSecret {
    const placeholders = new Map<string, string>();
    // A value with several names needs a number that is free under all of them.
    const isShared = this.#names.values().some((names) => names.size > 1);
    const groups = Map.groupBy(this.#names.keys(), (value) => {
      return isShared ? "" : [...this.#names.get(value)!].join();
    });
    // The order of the values is the same in a result and in its baseline, unlike their positions.
    for (const group of groups.values()) {
      const values = group.sort();
      for (const [i, value] of values.entries())
        placeholders.set(value, values.length === 1 ? HIDDEN : `${HIDDEN}${i + 1}`);
    }
    return (value) => (isHidden(String(value)) ? value : (placeholders.get(`${value}`) ?? HIDDEN));
  }

  /** Replaces each secret and each placeholder that has a name (steps 1 and 2). */
  mapNamed<T>(document: T, map: MapSecret): T {
    return mapTexts(document, this.#createVisitor(map));
  }

  /** Replaces the secrets wherever they stand. */
  hide<T>(document: T, map: MapSecret): T {
    const replace = (value: string) => String(map(value, ""));
    return mapTexts(this.mapNamed(document, map), {
      text: (text, field) => {
        const inText = isSourceCode(field) ? this.#inCode : this.#anywhere;
        return text.replace(isMessage(field) ? this.#inMessages : inText, replace);
      },
    });
  }

  #learnCredentials(text: string, field: Field): void {
    for (const { 0: found, index } of text.matchAll(selectCredentials(field))) {
      const login = found.slice(0, -1);
      const [, password] = /:(.+)/s.exec(login) ?? [];
      if (password !== undefined) this.#unnamed.add(password).add(querystring.unescape(password));
      // A store's address is given again for a rerun, but an engine's setting must be restored.
      const isAssigned = /(?:^|[ .])\w+=[\w:+-]+:\/\/$/.test(text.slice(0, index));
      if (isMessage(field) || !(field.isOfEngine || isAssigned)) continue;
      this.#logins.add(login);
    }
  }

  #createVisitor(map: MapSecret): Visitor {
    const replace = (value: string, name: string) => String(map(value, name));
    return {
      number: (value, { name }) => (isSecret(name, String(value)) ? map(value, name) : value),
      command: (args) => mapCommandSecrets(args, replace),
      text: (text, field) => {
        if (isSecret(field.name, text)) return map(text, field.name);
        if (!/[ =:]/.test(text) && !SERVICE_TOKEN.test(text)) return text;
        if (isSourceCode(field)) return mapCodeSecrets(text, (value) => replace(value, ""));
        return this.#mapAssignments(text, field, replace)
          .replace(selectCredentials(field), (found) => {
            const login = found.slice(0, -1);
            const isKept = this.#logins.has(login) || isHidden(login);
            return isKept ? `${replace(login, LOGIN)}@` : "";
          })
          .replace(PROGRAM_FLAG, (value) => replace(value, "password"))
          .replace(DSN_PASSWORD, (value) => replace(value, "password"))
          .replace(TOKEN, (value) => replace(value, "token"));
      },
    };
  }

  #mapAssignments(text: string, field: Field, replace: (value: string, name: string) => string) {
    let result = "";
    let end = 0;
    for (const match of text.matchAll(NAME)) {
      const name = match[1]!;
      // The name is checked first, because most names are not those of secrets.
      if (match.index < end || !isSecret(name, HIDDEN)) continue;
      const start = match.index + match[0].length;
      const values = this.#readValues(text, start, match, field);
      if (!values.some((value) => isSecret(name, value))) continue;
      const comma = text.startsWith(values.join(","), start) ? "," : ", ";
      result += text.slice(end, start) + values.map((value) => replace(value, name)).join(comma);
      end = start + values.join(comma).length;
    }
    return result + text.slice(end);
  }

  /** Returns the value that begins at `start`, or the values of a list. */
  #readValues(text: string, start: number, match: RegExpExecArray, field: Field): string[] {
    const [, name = "", separator = "", quote = ""] = match;
    const rest = text.slice(start);
    const [hidden] = /^\*\*\*\w*(?:,\*\*\*\w*)*/.exec(rest) ?? [];
    if (hidden !== undefined) return hidden.split(",");
    const [tight, spaced] = [",", ", "].map((comma) => this.#readKnownValues(text, start, comma));
    if (tight!.length > 0) return tight!.length > 1 ? tight! : spaced!;
    // A sentence may say "the password is wrong", or "invalid token: expected a number".
    const isFlag = name.startsWith("-") && !rest.startsWith("-");
    if (quote !== "" && (isFlag || separator.trim() !== "")) return [rest.split(quote, 1)[0]!];
    const before = text.slice(0, match.index);
    // A setting may hold a header or a line of YAML, but `auth:8080` is an address.
    const isField = separator.trim() === ":" && field.isSetting && !isMessage(field);
    if (isField && !before.endsWith("/")) return /^(?!\/|\d+\b)[^\s,;]+/.exec(rest) ?? [];
    if (separator !== "=" && !(isFlag && separator.trim() === "")) return [];
    if (/[?&;]$/.test(before)) return [/^[^\s&;#]*/.exec(rest)![0]];
    if (!TYPED_FIELDS.has(field.name) || isFlag)
      return [/^\S*?(?=[,.:;)]?(?:\s|$))/.exec(rest)![0]];
    return [/\s/.test(before) ? rest.split(/,|\s+(?=[A-Za-z]\w*=)/, 1)[0]! : rest];
  }

  #readKnownValues(text: string, start: number, comma: string): string[] {
    this.#known.lastIndex = start;
    const [value] = this.#known.exec(text) ?? [];
    if (value === undefined) return [];
    const end = start + value.length;
    if (!text.startsWith(comma, end)) return [value];
    return [value, ...this.#readKnownValues(text, end + comma.length, comma)];
  }
}

/** Returns the value without its secrets, for a hash that would otherwise confirm a guess. */
export function replaceSecrets<T>(value: T, map: MapSecret = () => HIDDEN): T {
  return new Secrets(value).hide(value, map);
}

/** In code, only a literal is a secret, and `token = next()` is not. */
function mapCodeSecrets(code: string, replace: (value: string) => string): string {
  return code
    .replace(LITERAL, (all, start: string, name: string, value: string) => {
      return isSecret(name, value) ? start + replace(value) : all;
    })
    .replace(/(?<=\w:\/\/[^\s"'`/@:]*:)[^\s"'`/@$]+(?=@)/g, replace)
    .replace(TOKEN, replace);
}

function selectCredentials(field: Field): RegExp {
  return isMessage(field) ? QUOTED_CREDENTIALS : CREDENTIALS;
}

/** Whether a value cannot be a word, a number or a size that some other text has by chance. */
function isDistinctive(value: string): boolean {
  return (
    value.length >= 16 || (value.length >= 6 && !/^[A-Za-z]+$|^[\d.,]+[A-Za-z]{0,3}$/.test(value))
  );
}
