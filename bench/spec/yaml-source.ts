// Parses the YAML of an experiment, and finds the positions of its values.
//
//  1. YAML turns words into numbers and nothing: 100.000 into 100, null into no value. Where a
//     setting needs what the file says, the value is that text again (`keepWords`).
//  2. A comma within a number begins the next setting or value; such numbers are refused.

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
import { BYTE_UNITS, explainSigns, isAmbiguous, TIME_UNITS } from "../system/quantity.ts";
import { ExperimentError, type Path, type Position } from "./experiment-error.ts";

/** The parsed file, with the positions of its values. */
export class Source {
  readonly data: unknown;
  readonly #document: Document;
  readonly #lines: LineCounter;

  /**
   * @param schema failsafe leaves all values as texts
   * @throws ExperimentError for invalid YAML
   */
  constructor(text: string, schema: "core" | "failsafe" = "core") {
    this.#lines = new LineCounter();
    const options = { lineCounter: this.#lines, prettyErrors: false, merge: true, schema };
    const document = parseDocument(text, options);
    this.#document = document;
    const commas = commasInNumbers(document, text).map(({ at, message }) => {
      return { position: this.#positionOf(at), message };
    });
    if (commas.length > 0) throw new ExperimentError(commas);
    const [error] = document.errors;
    if (error !== undefined) {
      // Text from web pages and word processors has other blanks behind colons and before names.
      const blank = text.search(/(?<=:|^ *)[\u00a0\u202f\u3000]/m);
      const position = this.#positionOf(blank < 0 ? error.pos[0] : blank);
      const why = blank < 0 ? error.message : "this blank is no plain one: type it again";
      throw new ExperimentError([{ position, message: `no YAML: ${why}` }]);
    }
    keepWords(document);
    try {
      this.data = document.toJS();
    } catch (cause) {
      // An alias is undefined, or there are so many that they would fill the memory.
      const message = `no YAML: ${(cause as Error).message}`;
      throw new ExperimentError([{ position: { line: 1, column: 1 }, message }]);
    }
  }

  /** Whether the file contains the setting, so that its value is not a default. */
  has(path: Path): boolean {
    let node = this.#document.contents as Node | null;
    for (const step of path) {
      const next = this.#inside(node, step);
      if (next === undefined) return false;
      node = next.value;
    }
    return true;
  }

  /**
   * The position of a value, or of the name of `key` in it. A list may be written as a single
   * value; paths into such a list lead to that value.
   */
  positionOf(path: Path, key?: string): Position {
    let node = this.#document.contents as Node | null;
    const found: PropertyKey[] = [];
    for (const step of path) {
      const next = this.#inside(node, step)?.value;
      if (next !== undefined) {
        node = next;
        found.push(step);
      } else if (typeof step !== "number") break;
    }
    const name = key === undefined ? undefined : this.#inside(node, key)?.name;
    if (name !== undefined) found.push(key!);
    const steps = found.map((step) =>
      typeof step === "number" ? `[${step}]` : `.${String(step)}`,
    );
    return { ...this.#positionOf((name ?? node)?.range?.[0] ?? 0), path: steps.join("").slice(1) };
  }

  /** The node of a setting or list element. A setting without a value is located by its name. */
  #inside(given: Node | null, step: PropertyKey): { name?: Node; value: Node } | undefined {
    const node = isAlias(given) ? given.resolve(this.#document) : given;
    if (isSeq(node) && typeof step === "number") {
      const item = node.items[step] as Node | undefined;
      return item === undefined ? undefined : { value: item };
    }
    if (!isMap(node)) return undefined;
    const pairs = node.items as Pair<Scalar, Node | null>[];
    const pair = pairs.find(({ key }) => isScalar(key) && String(key.value) === String(step));
    if (pair !== undefined) return { name: pair.key, value: pair.value ?? pair.key };
    // Settings that `<<` takes over stand elsewhere; of several sources the first counts.
    for (const { key, value } of pairs) {
      if (typeof key.value !== "symbol") continue;
      for (const source of isSeq(value) ? (value.items as Node[]) : [value]) {
        const found = this.#inside(source, step);
        if (found !== undefined) return found;
      }
    }
    return undefined;
  }

  #positionOf(offset: number): Position {
    const { line, col } = this.#lines.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col) };
  }
}

/** Settings whose values are words, whatever they look like: `title: 2026`, `run: [sleep, 010]`. */
const OF_WORDS: ReadonlySet<unknown> = new Set([
  ...["title", "gate", "run", "undo"],
  ...["claims", "claim", "published", "source"],
]);

/** Puts back what the file says where YAML has made a number or nothing of it. */
function keepWords(document: Document): void {
  visit(document, {
    Scalar(_key, node) {
      // There is an engine of the name null.
      const isWord = node.source === "null" || isAmbiguous(node.source ?? "");
      if (isWord) node.value = node.source;
    },
    Pair(_key, { key, value }) {
      if (!isScalar(key) || !OF_WORDS.has(key.value)) return;
      for (const word of isSeq(value) ? value.items : [value]) {
        if (isScalar(word) && word.source) word.value = word.source;
      }
    },
  });
}

interface CommaMistake {
  /** Offset of the number in the text. */
  readonly at: number;
  readonly message: string;
}

/**
 * Finds numbers such as 0,8 and 10,000 in braces and brackets, where the comma ends the value. What
 * follows is a setting that has a digit for a name and no value, or a list element as 000.
 */
function commasInNumbers(document: Document, text: string): CommaMistake[] {
  const mistakes: CommaMistake[] = [];
  /** @param parts the beginning of a number, and what may be its rest. */
  const add = (parts: readonly Node[]) => {
    const at = parts[0]!.range![0];
    const number = text.slice(at, parts.at(-1)!.range![1]);
    const signs = explainSigns(number, { ...BYTE_UNITS, ...TIME_UNITS }, false);
    if (signs !== undefined) mistakes.push({ at, message: `${signs}; a comma ends the value` });
  };
  visit(document, {
    Map(_key, { items, flow }) {
      const pairs = items as Pair<Node, Node | null>[];
      for (let i = 0; flow && i < pairs.length; ) {
        const first = pairs[i++]!.value;
        const from = i;
        while (pairs[i]?.value === null && /^\d/.test(sourceOf(pairs[i]!.key))) i++;
        const rest = pairs.slice(from, i).map(({ key }) => key);
        if (isScalar(first) && rest.length > 0) add([first, ...rest]);
      }
    },
    Seq(_key, { items, flow }) {
      const values = items as Node[];
      for (let i = 1; flow && i < values.length; i++) {
        if (/^0\d\d$/.test(sourceOf(values[i]!))) add([values[i - 1]!, values[i]!]);
      }
    },
  });
  return mistakes;
}

function sourceOf(node: Node): string {
  return isScalar(node) ? (node.source ?? "") : "";
}
