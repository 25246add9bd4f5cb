// Parses the YAML of an experiment, and finds the positions of its values. Two YAML pitfalls are
// handled here:
//
//  1. YAML coerces plain scalars: 100.000 becomes 100, and null becomes no value. Where a setting
//     needs the literal text, the value is reset to its source text (`restoreSourceText`).
//  2. In flow style, a comma inside a number starts the next entry, so such numbers are rejected.

import {
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  type Pair,
  parseDocument,
  type Scalar,
  visit,
} from "yaml";
import { findYamlAliasExcess, findYamlTextExcess } from "../../cluster/server/yaml-limits.ts";
import { BYTE_UNITS, explainSeparators, isAmbiguous, TIME_UNITS } from "../../engines/quantity.ts";
import { ExperimentError, type Path, type Position } from "./experiment-error.ts";

/** The parsed file, with the positions of its values. */
export class YamlSource {
  readonly data: unknown;
  readonly #document: Document;
  readonly #lines: LineCounter;

  /**
   * @param schema "failsafe" leaves all values as strings
   * @throws ExperimentError for invalid YAML
   */
  constructor(text: string, schema: "core" | "failsafe" = "core") {
    refuseExcess(findYamlTextExcess(text));
    this.#lines = new LineCounter();
    const options = { lineCounter: this.#lines, prettyErrors: false, merge: true, schema };
    const document = parseDocument(text, options);
    this.#document = document;
    const commas = findCommasInNumbers(document, text).map(({ at, message }) => {
      return { position: this.#offsetToPosition(at), message };
    });
    if (commas.length > 0) throw new ExperimentError(commas);
    const [error] = document.errors;
    if (error !== undefined) {
      // Text pasted from web pages or word processors may contain non-ASCII spaces after colons and
      // in the indentation.
      const blank = text.search(/(?<=:|^ *)[\u00a0\u202f\u3000]/m);
      const position = this.#offsetToPosition(blank < 0 ? error.pos[0] : blank);
      const reason =
        blank < 0 ? error.message : "found a non-ASCII space; replace it with a regular space";
      throw new ExperimentError([{ position, message: `invalid YAML: ${reason}` }]);
    }
    refuseExcess(findYamlAliasExcess(document));
    restoreSourceText(document);
    try {
      this.data = document.toJS();
    } catch (cause) {
      // An alias is undefined, or expanding the aliases would exhaust memory.
      const message = `invalid YAML: ${(cause as Error).message}`;
      throw new ExperimentError([{ position: { line: 1, column: 1 }, message }]);
    }
  }

  /** Whether the file contains the setting, so that its value is not a default. */
  has(path: Path): boolean {
    let node = this.#document.contents as Node | null;
    for (const step of path) {
      const next = this.#findChild(node, step);
      if (next === undefined) return false;
      node = next.value;
    }
    return true;
  }

  /**
   * Returns the position of a value, or of the name of `key` in it. A list may be written as a
   * single value; paths into such a list lead to that value.
   */
  findPosition(path: Path, key?: string): Position {
    let node = this.#document.contents as Node | null;
    const found: PropertyKey[] = [];
    for (const step of path) {
      const next = this.#findChild(node, step)?.value;
      if (next !== undefined) {
        node = next;
        found.push(step);
      } else if (typeof step !== "number") break;
    }
    const name = key === undefined ? undefined : this.#findChild(node, key)?.name;
    if (name !== undefined) found.push(key!);
    const steps = found.map((step) =>
      typeof step === "number" ? `[${step}]` : `.${String(step)}`,
    );
    return {
      ...this.#offsetToPosition((name ?? node)?.range?.[0] ?? 0),
      path: steps.join("").slice(1),
    };
  }

  /** Finds a setting or list element. A setting without a value is located by its name. */
  #findChild(given: Node | null, step: PropertyKey): { name?: Node; value: Node } | undefined {
    const node = isAlias(given) ? given.resolve(this.#document) : given;
    if (isSeq(node) && typeof step === "number") {
      const item = node.items[step] as Node | undefined;
      return item === undefined ? undefined : { value: item };
    }
    if (!isMap(node)) return undefined;
    const pairs = node.items as Pair<Scalar, Node | null>[];
    const pair = pairs.find(({ key }) => isScalar(key) && String(key.value) === String(step));
    if (pair !== undefined) return { name: pair.key, value: pair.value ?? pair.key };
    // Settings merged with `<<` are defined elsewhere. The first source that has the key wins.
    for (const { key, value } of pairs) {
      if (typeof key.value !== "symbol") continue;
      for (const source of isSeq(value) ? (value.items as Node[]) : [value]) {
        const found = this.#findChild(source, step);
        if (found !== undefined) return found;
      }
    }
    return undefined;
  }

  #offsetToPosition(offset: number): Position {
    const { line, col } = this.#lines.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col) };
  }
}

function refuseExcess(message: string | undefined): void {
  if (message !== undefined)
    throw new ExperimentError([{ position: { line: 1, column: 1 }, message }]);
}

/** Settings whose values are always strings: `title: 2026`, `run: [sleep, 010]`. */
const STRING_SETTINGS: ReadonlySet<unknown> = new Set([
  ...["title", "gate", "run", "undo"],
  ...["claims", "claim", "published", "source"],
]);

/** Restores the source text of scalars that YAML wrongly coerced to a number or to null. */
function restoreSourceText(document: Document): void {
  visit(document, {
    Scalar(_key, node) {
      // "null" is the name of an engine.
      const isLiteral = node.source === "null" || isAmbiguous(node.source ?? "");
      if (isLiteral) node.value = node.source;
    },
    Pair(_key, { key, value }) {
      if (!isScalar(key) || !STRING_SETTINGS.has(key.value)) return;
      for (const item of isSeq(value) ? value.items : [value]) {
        if (isScalar(item) && item.source) item.value = item.source;
      }
    },
  });
}

interface CommaError {
  /** Offset of the number in the text. */
  readonly at: number;
  readonly message: string;
}

/**
 * Finds numbers such as 0,8 and 10,000 in braces and brackets, where the comma ends the value. The
 * remainder is parsed as a key that starts with a digit and has no value, or as a list element such
 * as 000.
 */
function findCommasInNumbers(document: Document, text: string): CommaError[] {
  const errors: CommaError[] = [];
  /** @param parts the start of a number, followed by the nodes that may be its remainder */
  const add = (parts: readonly Node[]) => {
    const at = parts[0]!.range![0];
    const number = text.slice(at, parts.at(-1)!.range![1]);
    const signs = explainSeparators(number, { ...BYTE_UNITS, ...TIME_UNITS }, false);
    if (signs !== undefined)
      errors.push({ at, message: `${signs}; in YAML, a comma ends the value` });
  };
  visit(document, {
    Map(_key, { items, flow }) {
      const pairs = items as Pair<Node, Node | null>[];
      for (let i = 0; flow && i < pairs.length;) {
        const first = pairs[i++]!.value;
        const from = i;
        while (pairs[i]?.value === null && /^\d/.test(getSourceText(pairs[i]!.key))) i++;
        const rest = pairs.slice(from, i).map(({ key }) => key);
        if (isScalar(first) && rest.length > 0) add([first, ...rest]);
      }
    },
    Seq(_key, { items, flow }) {
      const values = items as Node[];
      for (let i = 1; flow && i < values.length; i++) {
        if (/^0\d\d$/.test(getSourceText(values[i]!))) add([values[i - 1]!, values[i]!]);
      }
    },
  });
  return errors;
}

function getSourceText(node: Node): string {
  return isScalar(node) ? (node.source ?? "") : "";
}
