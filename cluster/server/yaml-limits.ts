// Refuses YAML that the parser could read only in minutes, or not at all. It builds several objects
// for each word, recurses into each level, compares each key of a mapping with all earlier keys,
// and expands merged aliases without a limit.

import {
  type Document,
  isAlias,
  isCollection,
  isNode,
  isPair,
  Lexer,
  type Node,
  Parser,
} from "yaml";

const LENGTH_MAX = 2 ** 20;
const DEPTH_MAX = 100;
const KEYS_MAX = 10_000;
const ALIASES_MAX = 10_000;
const EXPANDED_VALUES_MAX = 1_000_000;

/** Describes the limit that the text exceeds, if any. Call it before `parseDocument`. */
export function findYamlTextExcess(text: string): string | undefined {
  if (text.length > LENGTH_MAX)
    return "the file exceeds the limit of 1 MiB for settings; check that it is the right file";
  const parser = new Parser();
  let aliases = 0;
  for (const lexeme of new Lexer().lex(text)) {
    // The parser works only while its output is consumed.
    Array.from(parser.next(lexeme));
    const open = parser.stack.at(-1);
    if (parser.stack.length > DEPTH_MAX)
      return `values are nested more than ${DEPTH_MAX} levels deep; check the brackets and indents`;
    const isFlowMap = open?.type === "flow-collection" && open.start.source === "{";
    if ((isFlowMap || open?.type === "block-map") && open.items.length > KEYS_MAX)
      return `a mapping has more than ${KEYS_MAX} keys; split the file`;
    if (lexeme.startsWith("*") && ++aliases > ALIASES_MAX)
      return `the file has more than ${ALIASES_MAX} aliases; split it`;
  }
  return undefined;
}

/** Describes the problem if the aliases expand to too much. Call it before `toJS`. */
export function findYamlAliasExcess(document: Document): string | undefined {
  const anchored = new Map<string, Node>();
  const counts = new Map<Node | undefined, number>([[undefined, 1]]);
  const countValues = (node: unknown): number => {
    if (isPair(node)) return countValues(node.key) + countValues(node.value);
    if (!isNode(node)) return 0;
    // A value that has no count yet contains this alias, and so has no end.
    if (isAlias(node)) return counts.get(anchored.get(node.source)) ?? Number.POSITIVE_INFINITY;
    if (node.anchor !== undefined) anchored.set(node.anchor, node);
    const items: readonly unknown[] = isCollection(node) ? node.items : [];
    const count = items.reduce<number>((sum, item) => sum + countValues(item), 1);
    if (node.anchor !== undefined) counts.set(node, count);
    return count;
  };
  if (countValues(document.contents) <= EXPANDED_VALUES_MAX) return undefined;
  const problem = `the aliases expand to more than ${EXPANDED_VALUES_MAX} values`;
  return `${problem}; remove any alias that stands inside its own value, and nest fewer of them`;
}
