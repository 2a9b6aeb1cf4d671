/** Tells which instances are registered, for the readers that cannot be reached. */
import { setRecent, toSpan, utf8Text } from '@muster/base';
import type { ServerSession } from '@muster/registry';
import { isInstanceKey, servicesPrefix } from '@muster/services';
import { getScope, type LayerSelection } from '../store/layer-id.ts';
import type { ReaderFacts } from './facts.ts';
import { hasLeft } from './status.ts';

/** Thousands of readers may have moved to another server, and a rollout asks about them many times a second. */
const SHARED = { ms: 1000, services: 1000 };

type Instance = Pick<LayerSelection, 'ns' | 'lane'> & ReaderFacts['instances'][number];

type Listing = { readonly atMs: number; readonly keys: Promise<ReadonlySet<string> | undefined> };

export class RegisteredInstances {
  readonly #session: ServerSession;
  /** The keys under each service's prefix. */
  readonly #listings = new Map<string, Listing>();

  constructor(session: ServerSession) {
    this.#session = session;
  }

  /** If the store cannot be asked, the instance counts as registered. */
  async has(instance: Instance): Promise<boolean> {
    const prefix = servicesPrefix(getScope(instance), instance.service);
    const keys = await this.#list(prefix);
    return keys?.has(prefix + instance.id) ?? true;
  }

  /** Names the other instances of the readers' services. Resolves with `undefined` if the store cannot be asked. */
  async listOthers(readers: readonly ReaderFacts[]): Promise<string[] | undefined> {
    const services = new Map<string, string>();
    const known = new Set<string>();
    for (const reader of readers)
      for (const { service, id } of reader.instances) {
        const prefix = servicesPrefix(getScope(reader), service);
        services.set(prefix, service);
        // The instance may have restarted, and read at another server.
        if (!hasLeft(reader)) known.add(prefix + id);
      }

    const listOthersOf = async ([prefix, service]: [string, string]) => {
      const keys = await this.#list(prefix);
      const others = keys && [...keys].filter((key) => !known.has(key) && isInstanceKey(key));
      return others?.map((key) => `${service}/${key.slice(prefix.length)}`);
    };
    const lists = await Promise.all([...services].map(listOthersOf));
    return lists.every((list) => list !== undefined) ? lists.flat() : undefined;
  }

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
