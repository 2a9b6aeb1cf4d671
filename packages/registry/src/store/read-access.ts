import { toSpan, utf8 } from '@muster/base';
import { CONFIG_PREFIX, permitted } from '@muster/contract';
import type { EtcdCallOptions, RangeRequest, ResponseHeader } from '@muster/kv';
import type { StoreContext } from '@muster/store-access';
import { type CatalogQuery, checkAccess } from './instances.ts';

/** The limit on the names that one answer checks, since each name costs a read. Further names count as not readable. */
const NAMES_MAX = 1000;
const CONFIG_SPAN = toSpan(CONFIG_PREFIX);

/** Finds out which keys one client may read, for an answer that comes from a server's memory. The store remains the authority. */
export class ReadAccess {
  readonly header: ResponseHeader;
  readonly #context: StoreContext;
  readonly #ns: string;
  readonly #call: EtcdCallOptions;
  readonly #known = new Map<string, boolean>();

  /** Use this only after the store has accepted a read with `call`. */
  constructor(context: StoreContext, ns: string, call: EtcdCallOptions, header: ResponseHeader) {
    this.#context = context;
    this.#ns = ns;
    this.#call = call;
    this.header = header;
  }

  /** Rejects for a scoped token, and unless the client may read the service. For `*` a valid login suffices. */
  static async check(context: StoreContext, { ns, service }: CatalogQuery, call: EtcdCallOptions) {
    await context.refuseScopedToken(call);
    const read = checkAccess(context.api, { ns, service }, call);
    // The store's error for a missing or bad login differs from its error for a missing permission, so `*` rejects only for the login.
    const { header } =
      (await (service === '*' ? permitted(read) : read)) ??
      (await context.api.memberList({ linearizable: true }, call));
    return new ReadAccess(context, ns, call, header);
  }

  /** Returns the services that the client may read. */
  async filter(services: Iterable<string>): Promise<ReadonlySet<string>> {
    const names = new Set(services);
    for (const name of names) if (!(await this.mayRead(name))) names.delete(name);
    return names;
  }

  async mayRead(service: string): Promise<boolean> {
    const ask = (name: string) =>
      this.#ask(name, () =>
        checkAccess(this.#context.api, { ns: this.#ns, service: name, serializable: true }, this.#call),
      );
    return this.#known.get('*') || (await ask('*')) || ask(service);
  }

  /** `key` is the result of `toConfigLayerKey`. */
  async mayReadConfig(key: string): Promise<boolean> {
    const ask = (known: string, span: RangeRequest) =>
      this.#ask(known, () =>
        this.#context.api.range(
          { ...span, countOnly: true, uncounted: true, serializable: true },
          this.#call,
        ),
      );
    return (await ask(CONFIG_PREFIX, CONFIG_SPAN)) || ask(key, { key: utf8(key) });
  }

  async #ask(name: string, read: () => Promise<unknown>): Promise<boolean> {
    if (!this.#known.has(name) && this.#known.size < NAMES_MAX)
      this.#known.set(name, (await permitted(read())) !== undefined);
    return this.#known.get(name) === true;
  }
}
