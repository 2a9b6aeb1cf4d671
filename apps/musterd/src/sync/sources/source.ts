/** What the importer asks of the place from which it copies instances. */

import { INSTANCE_FIELD_NAMES } from '@muster/contract';
import type { Client } from '@muster/sdk';
import type { Fields, InstanceField, StoredInstance } from '@muster/services';

/** A `load` changes too often, and lanes, leases, checks and load probes are the origin's business. */
const NOT_IMPORTED = ['lane', 'load', 'loadProbes', 'ttl', 'leaseId', 'permanent', 'check'] as const;

/** The members of an `Instance` that a `SourceInstance` has too. */
export const IMPORTED_FIELDS = (['service', 'id', ...INSTANCE_FIELD_NAMES, 'servingSince'] as const).filter(
  (name): name is Exclude<typeof name, (typeof NOT_IMPORTED)[number]> =>
    !NOT_IMPORTED.includes(name as never),
);

/** An instance as its source describes it. The importer checks it, and adds the origin to its id. */
export type SourceInstance = Pick<
  StoredInstance & { readonly service: string; readonly id: string },
  (typeof IMPORTED_FIELDS)[number]
>;

/** Hears what a source finds. Repeating what it knows costs no write. */
export type Sink = {
  /** Returns what has been written, also by earlier importers, without overrides. An id of over 64 characters may be shortened. */
  list(): Iterable<SourceInstance>;
  /**
   * Takes all that the source has, at first and whenever it has been reached again. Missing instances are removed, but not while the list is
   * empty, unless it `mayBeEmpty`. If `store` is another than before, the source was wiped or restored, and they get some time to come back.
   */
  replace(instances: Iterable<SourceInstance>, store?: string, mayBeEmpty?: boolean): void;
  put(instance: SourceInstance): void;
  /** The source has said that this instance is gone. */
  delete(name: Pick<SourceInstance, 'service' | 'id'>): void;
  /** The source cannot be followed until the next `replace`. `reason` says what is wrong and what mends it. */
  fail(state: 'unreachable' | 'refused', reason: string): void;
  /** Reports an entry that is skipped. The same text is shown only once. */
  warn(text: string): void;
  /** Resolves when all changes so far have been written. */
  flush(): Promise<void>;
};

export type ImportSource = {
  /** Follows the source through any outage, and resolves when the signal has fired. It is called once for each term. */
  run(sink: Sink, signal: AbortSignal): Promise<void>;
};

/** `muster` is the client of the local registry. `values` has the fields that were given as flags, and the origin's `name`. */
export type SourceInvocation = {
  readonly muster: Client;
  readonly ns: string;
  readonly values: Readonly<Record<string, unknown>>;
};

/** Describes a source as a command of `musterd sync`. Each of the `fields` becomes a flag, beside `--name`. */
export type SourceCommand = {
  readonly usage?: string;
  readonly summary: string;
  readonly fields: Fields;
  readonly required?: readonly string[];
  /** Throws a `CommandFailure` if the flags cannot work. */
  open(invocation: SourceInvocation): ImportSource;
};

export const describeText = (help: string): InstanceField => ({
  type: 'text',
  expected: 'a text',
  accepts: Boolean,
  help,
});
