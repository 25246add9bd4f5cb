// Reads edn, Clojure's data format, to the extent that histories need it.
//
// Lists and vectors become arrays, maps become EdnMap, keywords become EdnKeyword, and nil becomes
// null. Numbers that a double cannot represent exactly stay strings. Tags are dropped, but their
// values are kept; comments (`;`) and discarded forms (`#_`) are skipped. Everything else, such as
// symbols, characters, ratios, `##NaN`, vars, regular expressions and `#<objects>`, becomes
// EdnOther, which can be skipped but cannot be used as a value. Nesting deeper than DEPTH_MAX is
// rejected.

import { HistoryError } from "./history.ts";
import { quoteInput } from "./operation.ts";

const DEPTH_MAX = 200;
const CLOSERS: Readonly<Record<string, string>> = { "[": "]", "(": ")", "{": "}" };
const ESCAPES: Readonly<Record<string, string>> = {
  n: "\n",
  t: "\t",
  r: "\r",
  b: "\b",
  f: "\f",
  '"': '"',
  "\\": "\\",
};
const NUMBER = /^[+-]?\d+(\.\d*)?([eE][+-]?\d+)?[NM]?$/;
/** A symbol, a ratio, or an integer in another base. */
const OTHER =
  /^([A-Za-z*!_?$&=<>|.'][^\s]*|[+-]([^\d][^\s]*)?|[+-]?\d+\/\d+|[+-]?0[xX][\da-fA-F]+)$/;
const TOKEN = /[^\s,()[\]{}";]+/y;
const SPACE = /[\s,]+/y;

export class EdnKeyword {
  /** The name without its colon. */
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }
}

/** The text of a form that is not parsed further. */
export class EdnOther {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export class EdnMap {
  /** The 1-based line of the opening brace. */
  readonly line: number;
  /** Values by keyword, without colon. Entries with other keys are ignored. */
  readonly entries = new Map<string, EdnValue>();

  constructor(line: number) {
    this.line = line;
  }
}

export type EdnValue =
  null | boolean | number | string | EdnKeyword | EdnOther | EdnMap | readonly EdnValue[];

/** Marks the end of a collection or of the text. */
const END = Symbol("end");

/** Parses all values in the text. Throws HISTORY_SYNTAX. */
export function readEdn(text: string, firstLine = 1): EdnValue[] {
  const reader = new EdnReader(text, firstLine);
  return reader.readUntil("", firstLine, 0);
}

class EdnReader {
  readonly #text: string;
  #offset = 0;
  #line: number;

  constructor(text: string, line: number) {
    this.#text = text;
    this.#line = line;
  }

  /** @param closer the closing bracket; empty for the end of the text */
  readUntil(closer: string, openedLine: number, depth: number): EdnValue[] {
    const values: EdnValue[] = [];
    for (;;) {
      const value = this.#read(closer, openedLine, depth);
      if (value === END) return values;
      values.push(value);
    }
  }

  #read(closer: string, openedLine: number, depth: number): EdnValue | typeof END {
    if (depth > DEPTH_MAX) {
      throw this.#createSyntaxError(
        `values are nested more than ${DEPTH_MAX} levels deep; check that the file is a history`,
      );
    }
    for (;;) {
      this.#skipSpace();
      const char = this.#text[this.#offset];
      if (char === undefined) {
        if (closer === "") return END;
        const detail = `missing the ${quoteInput(closer)} that closes line ${openedLine}`;
        throw this.#createSyntaxError(
          `unexpected end of input, ${detail}; check that the file is complete`,
        );
      }
      if (char === closer) {
        this.#offset++;
        return END;
      }
      if (char !== "#") return this.#readForm(char, depth);
      this.#offset++;
      const value = this.#readDispatched(depth);
      if (value !== undefined) return value;
    }
  }

  /** Reads the form after `#`. Returns undefined for a discarded form, and for a tag. */
  #readDispatched(depth: number): EdnValue | undefined {
    const char = this.#text[this.#offset];
    if (char === "{") return this.#readForm("{", depth, true);
    if (char === '"') return new EdnOther(this.#skipTo('"'));
    if (char === "<") return new EdnOther(this.#skipTo(">"));
    if (char === "_") {
      this.#offset++;
      this.#readNext(depth);
      return undefined;
    }
    const token = this.#readToken();
    return token.startsWith("#") || token.startsWith("'") ? new EdnOther(`#${token}`) : undefined;
  }

  /** Returns the text up to and including the closing character, ignoring escaped ones. */
  #skipTo(last: string): string {
    const from = this.#offset;
    const line = this.#line;
    for (this.#offset++; this.#text[this.#offset] !== last; this.#offset++) {
      if (this.#text[this.#offset] === "\\") this.#offset++;
      if (this.#text[this.#offset] === "\n") this.#line++;
      if (this.#offset < this.#text.length) continue;
      const detail = `missing the ${quoteInput(last)} that closes line ${line}`;
      throw this.#createSyntaxError(
        `unexpected end of input, ${detail}; check that the file is complete`,
      );
    }
    return this.#text.slice(from, ++this.#offset);
  }

  /** Reads a required value. */
  #readNext(depth: number): EdnValue {
    const value = this.#read("", this.#line, depth + 1);
    if (value === END)
      throw this.#createSyntaxError(
        "unexpected end of input, expected a value; check that the file is complete",
      );
    return value;
  }

  #readForm(char: string, depth: number, isSet = false): EdnValue {
    const line = this.#line;
    if (char === '"') return this.#readString();
    const closer = CLOSERS[char];
    if (closer === undefined) return this.#readAtom();
    this.#offset++;
    const values = this.readUntil(closer, line, depth + 1);
    return char === "{" && !isSet ? this.#toMap(values, line) : values;
  }

  #toMap(values: readonly EdnValue[], line: number): EdnMap {
    if (values.length % 2 !== 0) {
      throw new HistoryError(
        "HISTORY_SYNTAX",
        line,
        "a key in this map has no value; add the value, or remove the key",
      );
    }
    const map = new EdnMap(line);
    for (let i = 0; i < values.length; i += 2) {
      const key = values[i]!;
      if (key instanceof EdnKeyword) map.entries.set(key.name, values[i + 1]!);
    }
    return map;
  }

  #readString(): string {
    const line = this.#line;
    let result = "";
    for (this.#offset++; ; this.#offset++) {
      const char = this.#text[this.#offset];
      if (char === undefined) {
        throw this.#createSyntaxError(
          "unexpected end of input in a string that starts on line " +
            `${line}; check that the file is complete`,
        );
      }
      if (char === '"') break;
      if (char === "\n") this.#line++;
      result += char === "\\" ? this.#readEscape() : char;
    }
    this.#offset++;
    return result;
  }

  /** Decodes an escape sequence, and stops at its last character. */
  #readEscape(): string {
    const char = this.#text[++this.#offset] ?? "";
    if (char === "u") {
      const digits = this.#text.slice(this.#offset + 1, this.#offset + 5);
      if (/^[\da-fA-F]{4}$/.test(digits)) {
        this.#offset += 4;
        return String.fromCharCode(Number.parseInt(digits, 16));
      }
    } else if (Object.hasOwn(ESCAPES, char)) return ESCAPES[char]!;
    throw this.#createSyntaxError(
      `unknown escape sequence ${quoteInput(`\\${char}`)} in a string; correct it`,
    );
  }

  #readAtom(): EdnValue {
    if (this.#text[this.#offset] === "\\") return this.#readCharacter();
    const token = this.#readToken();
    if (token === "nil") return null;
    if (token === "true" || token === "false") return token === "true";
    if (token.length > 1 && token[0] === ":") return new EdnKeyword(token.slice(1));
    if (NUMBER.test(token)) {
      const value = Number(token.replace(/[NM]$/, ""));
      if (Number.isSafeInteger(value) || token.includes(".")) return value;
      return token.replace(/^\+|N$/g, "");
    }
    if (OTHER.test(token)) return new EdnOther(token);
    throw this.#createSyntaxError(`${quoteInput(token)} is not a valid edn value; correct it`);
  }

  /** Reads a character literal, such as `\a` or `\space`. */
  #readCharacter(): EdnOther {
    const from = this.#offset;
    this.#offset += 2;
    TOKEN.lastIndex = this.#offset;
    this.#offset += TOKEN.exec(this.#text)?.[0].length ?? 0;
    return new EdnOther(this.#text.slice(from, this.#offset));
  }

  #readToken(): string {
    TOKEN.lastIndex = this.#offset;
    const token = TOKEN.exec(this.#text)?.[0];
    if (token === undefined) {
      throw this.#createSyntaxError(
        `unexpected character ${quoteInput(this.#text[this.#offset] ?? "")}; correct or remove it`,
      );
    }
    this.#offset += token.length;
    return token;
  }

  #skipSpace(): void {
    for (;;) {
      SPACE.lastIndex = this.#offset;
      const space = SPACE.exec(this.#text)?.[0];
      if (space !== undefined) {
        this.#offset += space.length;
        for (const char of space) if (char === "\n") this.#line++;
      } else if (this.#text[this.#offset] === ";") {
        const end = this.#text.indexOf("\n", this.#offset);
        this.#offset = end < 0 ? this.#text.length : end;
      } else return;
    }
  }

  #createSyntaxError(message: string): HistoryError {
    return new HistoryError("HISTORY_SYNTAX", this.#line, message);
  }
}
