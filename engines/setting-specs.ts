// The kinds of settings that an engine can declare.

/**
 * The help text that `ringbench settings` prints for a setting, in addition to its default and
 * range.
 */
interface SettingHelp {
  /** What the setting does, as a short phrase without a full stop. */
  readonly meaning: string;
  /** A description of the default, if it is derived from the cache size or from other settings. */
  readonly defaultText?: string;
  /** A constraint that the range does not express, such as a dependency on another setting. */
  readonly rangeNote?: string;
}

export interface BooleanSetting extends SettingHelp {
  readonly kind: "boolean";
  readonly default: boolean;
}

/** An integer setting. If its name ends in `Bytes`, commands accept and print it with units. */
export interface IntegerSetting extends SettingHelp {
  readonly kind: "integer";
  readonly default: number;
  /** Inclusive. */
  readonly min: number;
  /** Inclusive. */
  readonly max: number;
}

export interface ChoiceSetting extends SettingHelp {
  readonly kind: "choice";
  /** The allowed values; the first is the default. */
  readonly values: readonly string[];
}

/**
 * A setting that selects a pluggable component: the name of a built-in one, or the path or package
 * name of a user's module.
 */
export interface ModuleSetting extends SettingHelp {
  readonly kind: "module";
  readonly default: string;
}

/** Free text, or the path of a file, relative to the working directory. */
export interface TextSetting extends SettingHelp {
  readonly kind: "text" | "path";
  readonly default: string;
}

export type SettingSpec =
  BooleanSetting | IntegerSetting | ChoiceSetting | ModuleSetting | TextSetting;

/**
 * The settings of an engine by name. `readSettings` validates against them, and the help and docs
 * list them.
 */
export type SettingSpecs = Readonly<Record<string, SettingSpec>>;
