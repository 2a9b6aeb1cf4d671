/** Tells whether the instances of absent readers are still registered. */
import { setRecent, toSpan, utf8Text } from '@muster/base';
import type { Session } from '@muster/registry';
import { servicesPrefix } from '@muster/services';
import { getScope } from '../store/layer-id.ts';
import type { ReadersOptions } from './readers.ts';

/** Thousands of readers may have moved to another server, and a rollout asks about them many times a second. */
const SHARED = { ms: 1000, services: 1000 };

type Listing = { readonly atMs: number; readonly keys: Promise<ReadonlySet<string> | undefined> };

export class RegisteredInstances {
  readonly #session: Session;
  /** The keys under each service's prefix. */
  readonly #listings = new Map<string, Listing>();

  constructor(session: Session) {
    this.#session = session;
  }

  /** If the store cannot be asked, the instance counts as registered. */
  readonly has: ReadersOptions['isRegistered'] = async (instance) => {
    const prefix = servicesPrefix(getScope(instance), instance.service);
    const keys = await this.#list(prefix);
    return keys?.has(prefix + instance.id) ?? true;
  };

  #list(prefix: string): Listing['keys'] {
    const atMs = this.#session.context.clock.nowMs();
    const known = this.#listings.get(prefix);
    if (known && atMs - known.atMs < SHARED.ms) return known.keys;

    const keys = this.#session.range({ ...toSpan(prefix), keysOnly: true, serializable: true }).then(
      ({ kvs }) => new Set(kvs.map(({ key }) => utf8Text(key))),
      () => undefined,
    );
    setRecent(this.#listings, prefix, { atMs, keys }, SHARED.services);
    return keys;
  }
}
