// Extracts the imports of a file from its syntax tree: the modules, and the names imported from
// each.

import type { CallExpression, Node, SourceFile, Statement } from "typescript/ast";
import { SyntaxKind } from "typescript/ast";
import * as is from "typescript/ast/is";
import type { ImportInfo } from "./file-info.ts";
import { getDottedName, getNodeLine, walk } from "./tree.ts";

const ANY_NAME = ["*"];

export function readImports(file: SourceFile): ImportInfo[] {
  const found: ImportInfo[] = [];
  for (const statement of file.statements) {
    const imported = readTopLevelImport(file, statement);
    if (imported !== undefined) found.push(imported);
  }
  // Walking the tree is slow, and both forms that it finds begin like this.
  if (!/\bimport\s*[(./]/.test(file.text)) return found;
  walk(file, (node) => {
    const imported = readDynamicImport(file, node) ?? readModuleUrl(file, node);
    if (imported !== undefined) found.push(imported);
    return undefined;
  });
  return found;
}

function readTopLevelImport(file: SourceFile, node: Statement): ImportInfo | undefined {
  const line = getNodeLine(file, node);
  if (is.isImportDeclaration(node) && is.isStringLiteral(node.moduleSpecifier)) {
    const specifier = node.moduleSpecifier.text;
    const clause = node.importClause;
    if (clause === undefined) {
      return { specifier, kind: "static", typeOnly: false, line, names: [] };
    }
    const names = clause.name === undefined ? [] : ["default"];
    const bindings = clause.namedBindings;
    let typeOnly = clause.phaseModifier === SyntaxKind.TypeKeyword;
    if (bindings !== undefined && is.isNamespaceImport(bindings)) {
      names.push(...findUsedMembers(file, bindings.name.text));
    } else if (bindings !== undefined) {
      for (const e of bindings.elements) names.push((e.propertyName ?? e.name).text);
      const erased = bindings.elements.every((e) => e.isTypeOnly);
      typeOnly ||= bindings.elements.length > 0 && erased && clause.name === undefined;
    }
    return { specifier, kind: "static", typeOnly, line, names };
  }
  if (is.isExportDeclaration(node) && node.moduleSpecifier !== undefined) {
    if (!is.isStringLiteral(node.moduleSpecifier)) return undefined;
    const clause = node.exportClause;
    const named = clause !== undefined && is.isNamedExports(clause);
    const names = named ? clause.elements.map((e) => (e.propertyName ?? e.name).text) : ANY_NAME;
    const { isTypeOnly: typeOnly, moduleSpecifier } = node;
    return { specifier: moduleSpecifier.text, kind: "export", typeOnly, line, names };
  }
  return undefined;
}

/**
 * Returns the members of a namespace import that the file uses, with "*" if the namespace object
 * itself is passed on.
 */
function findUsedMembers(file: SourceFile, namespace: string): readonly string[] {
  const names = new Set<string>();
  walk(file, (node) => {
    if (!is.isIdentifier(node) || node.text !== namespace) return undefined;
    const { parent } = node;
    if (is.isNamespaceImport(parent)) return undefined;
    if (is.isPropertyAccessExpression(parent)) {
      if (parent.expression === node) names.add(parent.name.text);
    } else if (is.isQualifiedName(parent)) {
      if (parent.left === node) names.add(parent.right.text);
    } else names.add("*");
    return undefined;
  });
  return [...names];
}

function readDynamicImport(file: SourceFile, node: Node): ImportInfo | undefined {
  if (!is.isCallExpression(node)) return undefined;
  if (node.expression.kind !== SyntaxKind.ImportKeyword) return undefined;
  const target = node.arguments[0];
  if (target === undefined || !is.isStringLiteral(target)) return undefined;
  const line = getNodeLine(file, node);
  const names = findDynamicImportNames(node) ?? ANY_NAME;
  return { specifier: target.text, kind: "dynamic", typeOnly: false, line, names };
}

/**
 * Returns the names that a dynamic import uses, or undefined if the surrounding code does not show
 * them.
 */
function findDynamicImportNames(call: CallExpression): string[] | undefined {
  let outermost: Node = call;
  while (is.isAwaitExpression(outermost.parent) || is.isParenthesizedExpression(outermost.parent))
    outermost = outermost.parent;
  const { parent } = outermost;
  if (is.isVariableDeclaration(parent)) return listPatternNames(parent.name);
  if (!is.isPropertyAccessExpression(parent)) return undefined;
  if (outermost !== call) return [parent.name.text];
  if (parent.name.text !== "then" || !is.isCallExpression(parent.parent)) return undefined;
  const callback = parent.parent.arguments[0];
  if (callback === undefined || !is.isArrowFunction(callback)) return undefined;
  const parameter = callback.parameters[0];
  if (parameter === undefined) return [];
  if (is.isIdentifier(parameter.name) && is.isPropertyAccessExpression(callback.body)) {
    const { expression, name } = callback.body;
    if (is.isIdentifier(expression) && expression.text === parameter.name.text) return [name.text];
  }
  return listPatternNames(parameter.name);
}

/**
 * Returns the property names in a pattern such as `{ a, b: c }`, or undefined for a plain
 * identifier or a pattern with a rest element.
 */
export function listPatternNames(pattern: Node): string[] | undefined {
  if (!is.isObjectBindingPattern(pattern)) return undefined;
  const names: string[] = [];
  for (const element of pattern.elements) {
    const name = element.propertyName ?? element.name;
    if (name === undefined || !is.isIdentifier(name) || element.dotDotDotToken) return undefined;
    names.push(name.text);
  }
  return names;
}

/** Reads `new URL("./x.ts", import.meta.url)`, which refers to a worker or an asset. */
function readModuleUrl(file: SourceFile, node: Node): ImportInfo | undefined {
  if (!is.isNewExpression(node) || getDottedName(node.expression) !== "URL") return undefined;
  let [target, base] = node.arguments ?? [];
  if (target === undefined || base === undefined) return undefined;
  // A module that chooses the extension at run time lists the source file first: `c ? "./x.ts" :
  // "./x.js"`.
  if (is.isConditionalExpression(target)) target = target.whenTrue;
  if (!is.isStringLiteral(target) || getDottedName(base) !== "import.meta.url") return undefined;
  const line = getNodeLine(file, node);
  return { specifier: target.text, kind: "url", typeOnly: false, line, names: ANY_NAME };
}
