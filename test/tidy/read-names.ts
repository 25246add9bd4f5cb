// Finds the globals that a file uses, and their members. Uses in types are ignored, since they do
// not exist at run time.

import type { Node, SourceFile } from "typescript/ast";
import { SyntaxKind } from "typescript/ast";
import * as is from "typescript/ast/is";
import type { GlobalUse } from "./file-info.ts";
import { listPatternNames } from "./read-imports.ts";
import { getDottedName, getNodeLine, walk } from "./tree.ts";

export function readNames(file: SourceFile): GlobalUse[] {
  const found: GlobalUse[] = [];
  const add = (name: string, node: Node) =>
    void found.push({ name, line: getNodeLine(file, node) });
  walk(file, (node) => {
    if (is.isTypeQueryNode(node) || is.isImportDeclaration(node)) return false;
    if (is.isNewExpression(node) && !node.arguments?.length) {
      const name = getDottedName(node.expression);
      if (name === "Date") add("new Date()", node);
    }
    if (is.isCallExpression(node) && getDottedName(node.expression) === "Date") add("Date()", node);
    if (is.isCallExpression(node) && node.expression.kind === SyntaxKind.ImportKeyword) {
      const target = node.arguments[0];
      if (target === undefined || !is.isStringLiteral(target)) add("import()", node);
    }
    for (const name of readProcessEffects(node)) add(name, node);
    if (is.isVariableDeclaration(node) && node.initializer !== undefined) {
      const name = getDottedName(node.initializer);
      const members = name === undefined ? [] : (listPatternNames(node.name) ?? []);
      for (const member of members) add(`${name}.${member}`.replace(/^globalThis\./, ""), node);
    }
    if (is.isIdentifier(node)) {
      if (isReference(node)) add(node.text, node);
      return undefined;
    }
    const name = getDottedName(node);
    if (name === undefined) return undefined;
    add(name, node);
    return false;
  });
  return found;
}

const LISTENER_METHODS = /^process\.(?:on|once|addListener|prependListener|prependOnceListener)$/;
const MUTATING_FUNCTIONS =
  /^(?:Object\.(?:assign|defineProperty)|Reflect\.(?:set|deleteProperty))$/;

/**
 * Detects two effects that a dotted name does not reveal: installing a signal handler (reported as
 * `process.on(signal)`) and changing the environment (reported as `process.env =`).
 */
function readProcessEffects(node: Node): string[] {
  let written: Node | undefined;
  if (is.isCallExpression(node)) {
    const callee = getDottedName(node.expression) ?? "";
    const [first] = node.arguments;
    if (LISTENER_METHODS.test(callee) && first !== undefined) {
      // An event that is not a literal may be a signal.
      return is.isStringLiteral(first) && !first.text.startsWith("SIG")
        ? []
        : ["process.on(signal)"];
    }
    if (MUTATING_FUNCTIONS.test(callee)) written = first;
  }
  if (is.isDeleteExpression(node)) written = node.expression;
  if (is.isBinaryExpression(node)) {
    const { kind } = node.operatorToken;
    const assigns = kind >= SyntaxKind.FirstAssignment && kind <= SyntaxKind.LastAssignment;
    if (assigns) written = node.left;
  }
  if (written !== undefined && is.isElementAccessExpression(written)) written = written.expression;
  const name = written && getDottedName(written);
  return /^process\.env(?:\.|$)/.test(name ?? "") ? ["process.env ="] : [];
}

/** Returns false for an identifier that is being declared, or that is the name of a property. */
function isReference(node: Node): boolean {
  const { parent } = node;
  if (is.isShorthandPropertyAssignment(parent)) return true;
  if (is.isPropertyAccessExpression(parent)) return parent.expression === node;
  if (is.isBindingElement(parent)) return parent.initializer === node;
  return !("name" in parent && parent.name === node);
}
