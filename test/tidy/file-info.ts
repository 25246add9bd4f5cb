// The information that the tidy rules need about a TypeScript file. It is plain data, extracted
// once from the compiler's syntax tree.
//
// Type-only imports have `typeOnly` set. Node removes them when it strips types, so they may name a
// module that the file must not load at run time.

/**
 * `static` and `export` are top-level statements. `url` is `new URL("./x.ts", import.meta.url)`.
 */
export type ImportKind = "static" | "export" | "dynamic" | "url";

export interface ImportInfo {
  readonly specifier: string;
  readonly kind: ImportKind;
  readonly typeOnly: boolean;
  readonly line: number;
  /**
   * The imported names, as the other module exports them. "*" means that any export may be used.
   */
  readonly names: readonly string[];
}

export interface ExportInfo {
  readonly name: string;
  readonly line: number;
  /** True for an interface or a type alias. */
  readonly isType: boolean;
  /** True if the name is re-exported from another module. */
  readonly isReexport: boolean;
  /** The identifiers in the declaration, excluding function bodies. */
  readonly mentions: ReadonlySet<string>;
}

export interface FunctionInfo {
  /**
   * `Class.method`, the name of the variable that holds the function, or `callee()` for a callback.
   */
  readonly name: string;
  readonly line: number;
  /** The length of the function, in lines. */
  readonly lines: number;
}

/** A use of a global or of a global's member, such as `Date.now`, `setTimeout` or `new Date()`. */
export interface GlobalUse {
  readonly name: string;
  readonly line: number;
}

/** A test or a `describe` that may be skipped. */
export interface SkippableTest {
  readonly line: number;
  /** The titles of the enclosing `describe` blocks and of the test itself, joined with " > ". */
  readonly names: string;
}

/** A name that the file introduces: a variable, function, type, parameter or member. */
export interface DeclarationInfo {
  readonly name: string;
  /** True for a property of an interface or of an object literal. */
  readonly isField: boolean;
  readonly line: number;
}

export interface SourceFileInfo {
  readonly path: string;
  readonly text: string;
  readonly imports: readonly ImportInfo[];
  readonly exports: readonly ExportInfo[];
  readonly functions: readonly FunctionInfo[];
  readonly names: readonly GlobalUse[];
  readonly declarations: readonly DeclarationInfo[];
  readonly skips: readonly SkippableTest[];
  /**
   * Every string literal, used to find packages that are referenced by name rather than imported.
   */
  readonly strings: ReadonlySet<string>;
}
