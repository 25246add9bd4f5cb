// Finds the paths in a document, and gives each the form in which it may be shared: `./src/mine.ts`
// inside the working directory, and `.../mine.ts` outside it. Files outside that have the same name
// are numbered, as in `.../2/mine.ts`.

import path from "node:path";
import querystring from "node:querystring";
import { type Field, isSourceCode, mapTexts } from "./walk.ts";

/** What the redactor knows of the machine's folders. */
export interface Folders {
  /** The working directory, under each name that symbolic links give it. */
  readonly workingDirs: readonly string[];
  readonly home?: string;
  exists(file: string): boolean;
}

export interface FoundPath {
  /** As written, up to and including the last slash. */
  readonly folder: string;
  readonly name: string;
}

export type MapPath = (found: FoundPath) => string;

export const ELSEWHERE = ".../";

/**
 * Matches the start of an absolute path, of one that leads upwards, and of a shared one. It may
 * follow a flag, as in `-L/opt/lib`.
 */
const START =
  /(?<=^|[\s"'`=,;:(<[{@|>]|(?<![\w-])-[A-Za-z])(?:file:\/\/(?=\/)|(?=(?:~|\.{1,3})?\/[^\s/]))/g;
const SEGMENT = /[^\s"'`,;:()<>[\]{}=|#?/\\]*/y;
/** These are the same on every machine, so they reveal nothing, and a rerun needs them. */
const SYSTEM = /^\/(?:proc|sys|dev(?!\/shm\/)|s?bin|usr\/s?bin)\//;
/** A text such as `/users/42` may be a key, so a path must have a usual root or an extension. */
const USUAL_ROOT = /^\/(?:home|Users|root|tmp|var|private|mnt|media|Volumes|srv|opt|scratch)\//;
const HOME = /^\/(?:home|Users)\/[^/]+$/;
/** The name of a folder has at most 255 bytes. */
const NAME_LENGTH_MAX = 255;

export class Paths {
  readonly #folders: Folders;
  /** The folders that may not exist here, but that the document shows to be folders. */
  readonly #declared = new Set<string>();
  readonly #found = new Map<string, FoundPath>();

  constructor(document: unknown, folders: Folders) {
    this.#folders = folders;
    const declare = (file: string) => {
      for (let dir = file; dir.includes("/"); dir = dir.slice(0, dir.lastIndexOf("/")))
        this.#declared.add(dir);
    };
    mapTexts(document, {
      text: (text, { name }) => {
        if (name === "path" || name === "trace") declare(text);
        return text;
      },
      command: (args) => {
        for (const [i, arg] of args.entries())
          if (/^--(?:out|dir|keep)$/.test(args[i - 1] ?? "")) declare(arg);
        return args;
      },
    });
    this.map(document, (found) => {
      this.#found.set(found.folder + found.name, found);
      return found.folder + found.name;
    });
  }

  /** Returns the paths of the document that already have their shared form. */
  listShared(): string[] {
    return [...this.#found.keys()].filter((file) => /^\.(?:\.\.)?\//.test(file));
  }

  /**
   * Returns a function that gives each path its shared form.
   *
   * @param others the shared paths of the documents that this one is compared with. They may come
   *        from another working directory, so a file takes the name that it has there.
   */
  share(others: readonly string[] = []): MapPath {
    const all = [...this.#found.values()];
    const outside = Map.groupBy(
      all.filter((found) => !this.#findInside(found)),
      ({ name }) => name,
    );
    const shareAlone: MapPath = (found) => {
      const { folder, name } = found;
      if (folder.startsWith(ELSEWHERE)) return folder + name;
      const absolute = this.#resolve(found);
      // The name of a home folder is that of its user.
      const isHome = absolute === this.#folders.home || HOME.test(absolute);
      const namesakes = [...new Set(outside.get(name)?.map((each) => this.#resolve(each)))].sort();
      const position = namesakes.length > 1 ? namesakes.indexOf(absolute) + 1 : 0;
      const number = position === 0 ? "" : `${position}/`;
      return this.#findInside(found) ?? ELSEWHERE + number + (isHome ? "home" : name);
    };
    const aliases = new Map<string, string>();
    const taken = new Set(all.map(shareAlone));
    for (const found of all) {
      const shared = shareAlone(found);
      if (found.folder.startsWith("./") || others.includes(shared)) continue;
      const free = others.filter((other) => !taken.has(other));
      const alias = this.#findAlias(found, free);
      if (alias === undefined) continue;
      aliases.set(shared, alias);
      taken.add(alias);
    }
    return (found) => aliases.get(shareAlone(found)) ?? shareAlone(found);
  }

  #findAlias(found: FoundPath, others: readonly string[]): string | undefined {
    const namesakes = others.filter((other) => other.endsWith(`/${found.name}`));
    if (found.folder === ELSEWHERE) {
      const inside = namesakes.filter((other) => other.startsWith("./"));
      return inside.length === 1 ? inside[0] : undefined;
    }
    if (found.folder.startsWith(ELSEWHERE)) return undefined;
    const absolute = this.#resolve(found);
    const endings = namesakes.filter((other) => absolute.endsWith(other.slice(1)));
    const [longest] = endings.sort((a, b) => b.length - a.length);
    return longest ?? namesakes.find((other) => other === ELSEWHERE + found.name);
  }

  map<T>(document: T, map: MapPath): T {
    return mapTexts(document, { text: (text, field) => this.#mapText(text, field, map) });
  }

  #mapText(text: string, field: Field, map: MapPath): string {
    if (!text.includes("/")) return text;
    let result = "";
    let end = 0;
    for (const { 0: scheme, index } of text.matchAll(START)) {
      if (index < end) continue;
      const { folder, name } = this.#read(text, index + scheme.length);
      if (!this.#isPath(folder, name, field)) continue;
      const found = { folder: scheme + folder, name };
      result += text.slice(end, index) + map(found);
      end = index + found.folder.length + name.length;
    }
    return result + text.slice(end);
  }

  /** A folder's name may have spaces or commas, so a known folder counts before any separator. */
  #read(text: string, start: number): FoundPath {
    let at = start;
    for (;;) {
      SEGMENT.lastIndex = at;
      const segment = SEGMENT.exec(text)![0];
      const rest = text.slice(at, at + NAME_LENGTH_MAX).split(/[/\n]/, 1)[0]!;
      const isWhole = rest === segment || this.#isKnown(text.slice(start, at) + rest);
      if (isWhole && text[at + rest.length] === "/") {
        at += rest.length + 1;
        continue;
      }
      // In `mine.ts.cache=1`, the name of a setting follows that of the file.
      const isSetting = text[at + segment.length] === "=";
      const word = isSetting ? segment.replace(/\.\w+$/, "") : segment;
      const [module] = /^.+?\.[cm]?[jt]s(?=\.\w+$)/.exec(word) ?? [];
      const isTypedName = rest !== segment && isWhole && !text.startsWith(ELSEWHERE, start);
      const name = isTypedName ? rest : (module ?? word.replace(/(?<=\w)\.$/, ""));
      return { folder: text.slice(start, at), name };
    }
  }

  #isKnown(file: string): boolean {
    return this.#declared.has(file) || this.#folders.exists(file);
  }

  #isPath(folder: string, name: string, field: Field): boolean {
    // Code imports files by relative paths, and has patterns, so only a home folder counts there.
    if (isSourceCode(field))
      return /^\/(?:home|Users)\/./.test(folder) || folder.startsWith(`${this.#folders.home}/`);
    if (!folder.startsWith("/")) return true;
    if (folder === "/" || SYSTEM.test(folder)) return false;
    if (USUAL_ROOT.test(folder) || this.#declared.has(folder.slice(0, -1))) return true;
    return /\.[a-z]\w{0,7}$/.test(name) || this.#folders.exists(folder);
  }

  #resolve({ folder, name }: FoundPath): string {
    const { workingDirs, home = "/~" } = this.#folders;
    const plain = folder.startsWith("file:") ? unescapeUrl(folder) : folder.replace(/^~/, home);
    return path.resolve(workingDirs[0] ?? "/", plain + name);
  }

  /** Returns the relative path of a file in the working directory. */
  #findInside(found: FoundPath): string | undefined {
    const { workingDirs, home } = this.#folders;
    const file = found.folder + found.name;
    if (file.startsWith(ELSEWHERE)) return undefined;
    if (file.startsWith("./") && !file.includes("../")) return file;
    const absolute = `${this.#resolve(found)}/`;
    for (const dir of workingDirs.map((each) => path.join(each, "/"))) {
      if (!absolute.startsWith(dir)) continue;
      // From a folder such as / or /home, the relative path would name the user.
      const isAboveHome = home?.startsWith(dir) && absolute.startsWith(`${home}/`);
      if (isAboveHome || /^\/(?:(?:home|Users)\/)?$/.test(dir)) continue;
      return absolute === dir ? "." : `./${absolute.slice(dir.length, -1)}`;
    }
    return undefined;
  }
}

function unescapeUrl(folder: string): string {
  return querystring.unescape(folder.slice("file://".length));
}
