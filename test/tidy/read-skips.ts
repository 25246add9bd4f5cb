// Finds the tests that can be skipped, and their titles, regardless of whether they are skipped on
// this machine.
//
// A test can be skipped by its declaration (`test.skipIf(x)`, `describe.runIf(x)`, `it.todo`, or a
// `skip` option), by a variable that holds such a modifier, or at run time (`context.skip()`). Its
// titles are its own and those of the enclosing `describe` blocks.

import type { Node, SourceFile } from "typescript/unstable/ast";
import * as is from "typescript/unstable/ast/is";
import type { SkipFact } from "./facts.ts";
import { dottedName, lineOf, walk } from "./tree.ts";

const DECLARERS = new Set(["test", "it", "describe", "suite"]);
const SKIPPERS = new Set(["skip", "skipIf", "runIf", "todo"]);

export function readSkips(file: SourceFile): SkipFact[] {
  const skippers = skippingVariables(file);
  const found: SkipFact[] = [];
  walk(file, (node) => {
    if (!is.isCallExpression(node)) return undefined;
    const isSkipped = isDeclaration(node, skippers) ? isSkippable(node, skippers) : isSkip(node);
    if (isSkipped) found.push({ line: lineOf(file, node), names: namesAround(node, skippers) });
    return undefined;
  });
  return found;
}

/**
 * Returns the identifiers in a call chain: test, skipIf and each for
 * `test.skipIf(x).each(y)("name", f)`.
 */
function wordsOf(callee: Node): string[] {
  if (is.isCallExpression(callee)) return wordsOf(callee.expression);
  if (is.isTaggedTemplateExpression(callee)) return wordsOf(callee.tag);
  if (is.isPropertyAccessExpression(callee)) {
    return [...wordsOf(callee.expression), callee.name.text];
  }
  return dottedName(callee)?.split(".") ?? [];
}

/** Returns the names of variables that hold `describe.skipIf(x)` or a similar expression. */
function skippingVariables(file: SourceFile): Set<string> {
  const found = new Set<string>();
  walk(file, (node) => {
    if (!is.isVariableDeclaration(node) || node.initializer === undefined) return undefined;
    const parts = is.isConditionalExpression(node.initializer)
      ? [node.initializer.whenTrue, node.initializer.whenFalse]
      : [node.initializer];
    const skips = parts.map(wordsOf).some(([root = "", ...rest]) => {
      return DECLARERS.has(root) && rest.some((word) => SKIPPERS.has(word));
    });
    if (skips) found.add(node.name.getText(file));
    return undefined;
  });
  return found;
}

/**
 * Returns true for the call that declares a test or a `describe` block with its title, and false
 * for earlier calls in the chain.
 */
function isDeclaration(node: Node, skippers: ReadonlySet<string>): boolean {
  if (!is.isCallExpression(node)) return false;
  const [root = ""] = wordsOf(node.expression);
  if (!DECLARERS.has(root) && !skippers.has(root)) return false;
  const { parent } = node;
  const isCalled =
    (is.isCallExpression(parent) && parent.expression === node) ||
    is.isPropertyAccessExpression(parent) ||
    (is.isTaggedTemplateExpression(parent) && parent.tag === node);
  return !isCalled && !isHeld(node);
}

/**
 * Returns true for a call that initialises a variable: `const whenNightly = describe.skipIf(x)`
 * does not declare a test.
 */
function isHeld({ parent }: Node): boolean {
  if (is.isConditionalExpression(parent)) return isHeld(parent);
  return is.isVariableDeclaration(parent);
}

function isSkippable(node: Node, skippers: ReadonlySet<string>): boolean {
  if (!is.isCallExpression(node)) return false;
  const [root = "", ...rest] = wordsOf(node.expression);
  if (skippers.has(root) || rest.some((word) => SKIPPERS.has(word))) return true;
  return node.arguments.some((argument) => {
    if (!is.isObjectLiteralExpression(argument)) return false;
    return argument.properties.some((property) => {
      return "name" in property && SKIPPERS.has(property.name?.getText() ?? "");
    });
  });
}

/** Returns true for `context.skip()`, or for `skip()` from a destructured context. */
function isSkip(node: Node): boolean {
  if (!is.isCallExpression(node)) return false;
  const words = wordsOf(node.expression);
  return words.at(-1) === "skip" && !DECLARERS.has(words[0]!);
}

/** Joins the literal text of all enclosing titles. Interpolated values are omitted. */
function namesAround(node: Node, skippers: ReadonlySet<string>): string {
  const names: string[] = [];
  for (let at: Node | undefined = node; at !== undefined; at = at.parent) {
    if (!is.isCallExpression(at) || !isDeclaration(at, skippers)) continue;
    const title = at.arguments[0];
    if (title !== undefined) names.unshift(textOf(title));
  }
  return names.join(" > ");
}

function textOf(title: Node): string {
  if (is.isStringLiteral(title) || is.isNoSubstitutionTemplateLiteral(title)) return title.text;
  if (!is.isTemplateExpression(title)) return "";
  return title.head.text + title.templateSpans.map(({ literal }) => literal.text).join("…");
}
