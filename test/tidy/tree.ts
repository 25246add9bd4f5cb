// Helpers for the TypeScript compiler's syntax tree.

import type { Node, SourceFile } from "typescript/ast";
import * as is from "typescript/ast/is";

/**
 * Calls `visit` for the node and its descendants, in source order. If `visit` returns false, the
 * children of that node are skipped.
 */
export function walk(node: Node, visit: (node: Node) => boolean | undefined): void {
  const enter = (each: Node): undefined => {
    if (visit(each) !== false) each.forEachChild(enter);
  };
  enter(node);
}

/** The offsets of the line breaks in the last text; a file has a lookup for each identifier. */
let last = { text: "", breaks: [] as number[] };

/** Returns the 1-based line number of a position in the text. */
export function getLineAtOffset(text: string, position: number): number {
  if (last.text !== text) last = { text, breaks: [...text.matchAll(/\n/g)].map((m) => m.index) };
  let low = 0;
  let high = last.breaks.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (last.breaks[middle]! < position) low = middle + 1;
    else high = middle;
  }
  return low + 1;
}

/** Returns the 1-based line on which the node begins, excluding leading comments. */
export function getNodeLine(file: SourceFile, node: Node): number {
  return getLineAtOffset(file.text, node.getStart(file));
}

/**
 * Returns `a.b.c` for a chain of property accesses, including `a["b"]`, and undefined for any other
 * node.
 */
export function getDottedName(node: Node): string | undefined {
  if (is.isIdentifier(node)) return node.text;
  if (is.isMetaProperty(node)) return `import.${node.name.text}`;
  if (is.isPropertyAccessExpression(node)) return join(node.expression, node.name.text);
  if (is.isElementAccessExpression(node) && is.isStringLiteral(node.argumentExpression)) {
    return join(node.expression, node.argumentExpression.text);
  }
  return undefined;
}

function join(left: Node, right: string): string | undefined {
  const prefix = getDottedName(left);
  if (prefix === undefined) return undefined;
  return prefix === "globalThis" ? right : `${prefix}.${right}`;
}
