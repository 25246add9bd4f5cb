import type { NodeProbes, RandomStream } from "../../runtime.ts";

/** A buggify site is enabled in one run in four, and then fires on one call in four. */
const BUGGIFY_ONE_IN = 4;

/**
 * The simulation's hooks into nodes: `buggify` takes rare code paths at random (as in
 * FoundationDB), `mark` counts how often code is reached, and `isPlanted` enables deliberate bugs.
 */
export class Probes implements NodeProbes {
  readonly #random: RandomStream;
  readonly #planted: string | undefined;
  /** The random stream of each buggify site; false if the site is disabled in this run. */
  readonly #sites = new Map<string, RandomStream | false>();
  readonly #marks = new Map<string, number>();
  #isBuggifyDisabled = false;

  /** @param planted the name of the deliberate bug to enable, if any */
  constructor(random: RandomStream, planted?: string) {
    this.#random = random;
    this.#planted = planted;
  }

  /** Disables all buggify sites, so that pending work can complete. */
  disableBuggify(): void {
    this.#isBuggifyDisabled = true;
  }

  buggify(site: string): boolean {
    if (this.#isBuggifyDisabled) return false;
    let siteRandom = this.#sites.get(site);
    if (siteRandom === undefined) {
      const stream = this.#random.split(site);
      siteRandom = stream.nextBelow(BUGGIFY_ONE_IN) === 0 ? stream : false;
      this.#sites.set(site, siteRandom);
    }
    if (siteRandom === false || siteRandom.nextBelow(BUGGIFY_ONE_IN) !== 0) return false;
    this.mark(`buggify ${site}`);
    return true;
  }

  mark(name: string): void {
    this.#marks.set(name, (this.#marks.get(name) ?? 0) + 1);
  }

  isPlanted(bug: string): boolean {
    return bug === this.#planted;
  }

  /** Returns how often each mark was reached, sorted by name. */
  marks(): Record<string, number> {
    return Object.fromEntries([...this.#marks].sort(([a], [b]) => (a < b ? -1 : 1)));
  }
}
