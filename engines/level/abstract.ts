// The base classes of abstract-level, with types that are missing from its own declarations: the
// constructors of its iterators and snapshots, and the option `sync` of writes. Only types are
// added; at run time these are the original classes.

import {
  type AbstractBatchOperation,
  type AbstractBatchOptions,
  type AbstractClearOptions,
  type AbstractDatabaseOptions,
  type AbstractDelOptions,
  AbstractIterator,
  AbstractKeyIterator,
  AbstractLevel,
  type AbstractPutOptions,
  AbstractSnapshot,
  AbstractValueIterator,
} from "abstract-level";

/** A key or a value in one of the three formats of abstract-level. */
export type Stored = string | Uint8Array;
export type LevelEntry = [Stored | undefined, Stored | undefined];
/** The database that owns an iterator, a snapshot or a batch. */
export type Owner = AbstractLevel<Stored, unknown, unknown>;

export interface SyncOption {
  /** Makes the write durable before it is acknowledged, at any durability level. Default: false. */
  readonly sync?: boolean | undefined;
}

/** The write methods of a database, which accept `sync`. */
interface SyncWrites<K, V> {
  put<A = K, B = V>(
    key: A,
    value: B,
    options: AbstractPutOptions<A, B> & SyncOption,
  ): Promise<void>;
  del<A = K>(key: A, options: AbstractDelOptions<A> & SyncOption): Promise<void>;
  batch<A = K, B = V>(
    operations: AbstractBatchOperation<AbstractLevel<Stored, K, V>, A, B>[],
    options: AbstractBatchOptions<A, B> & SyncOption,
  ): Promise<void>;
  clear<A = K>(options: AbstractClearOptions<A> & SyncOption): Promise<void>;
}

export type LevelManifest = ConstructorParameters<typeof AbstractLevel>[0];

type LevelConstructor = new <K, V>(
  manifest: LevelManifest,
  options: AbstractDatabaseOptions<K, V>,
) => AbstractLevel<Stored, K, V> & SyncWrites<K, V>;

/** The constructor of an iterator, with the properties that subclasses use. */
export type IteratorConstructor<TBase> = new (
  db: Owner,
  options: object,
) => TBase & { readonly count: number; readonly limit: number };

type EntryIterator = AbstractIterator<Owner, Stored, Stored>;
type KeyIterator = AbstractKeyIterator<Owner, Stored>;
type ValueIterator = AbstractValueIterator<Owner, Stored, Stored>;

export const LevelBase = AbstractLevel as unknown as LevelConstructor;
export const EntryIteratorBase = AbstractIterator as unknown as IteratorConstructor<EntryIterator>;
export const KeyIteratorBase = AbstractKeyIterator as unknown as IteratorConstructor<KeyIterator>;
export const ValueIteratorBase =
  AbstractValueIterator as unknown as IteratorConstructor<ValueIterator>;
export const SnapshotBase = AbstractSnapshot as unknown as new (
  options: object,
) => AbstractSnapshot;
