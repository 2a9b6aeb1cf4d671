/** Stand-alone gateways find each other, and are found by the members, through keys in the store. */
import { onAbort, orElse, sleep, toSpan, utf8, utf8Text, waitAtMost } from '@muster/base';
import { isRefusal, listPatterns } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, KeyValue, WatchHandle } from '@muster/kv';
import { GATEWAYS_ELECTION, GATEWAYS_SPAN, REGISTRY_PREFIX, serviceOfPrefix } from '@muster/services';
import { campaign } from '../election/election.ts';
import { ServerSession } from '../election/session.ts';
import type { RegistryContext } from '../store/context.ts';
import type { QueryPeers, ServerAnswer } from '../store/peer-queries.ts';
import type { ObserverQuestion } from './observer-report.ts';

const REMEDY = `start this gateway with --token-user NAME:PASSWORD, for a user who may write ${GATEWAYS_ELECTION}/`;
const LIST_MS = 1000;
/** If a gateway that was listed this recently is gone, its callers may still be looking for another server. */
const RECENT_MS = 10_000;
/** A gateway delays its first subscription by at most this time to write its key, and its shutdown to remove the key. */
const PATIENCE_MS = 1000;
/** `Registry` answers this question with its server's public key. */
const PUBLIC_KEY_QUESTION = utf8(JSON.stringify({ publicKey: [true] }));
const PROGRESS_PAUSES_MS = [1, 2, 4, 8, 16, 32, 64];

/** How a gateway is reached: at `host:port`, where it proves to own this public key, which is in hexadecimal. */
export type GatewayEntry = { readonly address: string; readonly publicKey: string };

type GatewayOptions = {
  /** Sends a question to a gateway, and rejects if no answer comes soon. */
  readonly send: (to: GatewayEntry, question: Uint8Array) => Promise<Uint8Array | undefined>;
  /** Called when callers may be on their way to another server. */
  readonly expectCallers: () => void;
};

/** The gateways of a cluster, as a gateway or a member sees them. The context's API has the server's own permissions. */
export class Gateways {
  readonly #session: ServerSession;
  readonly #options: GatewayOptions;
  readonly #closed = new AbortController();
  /** The watches of services, by `<ns>/<pattern>`. */
  readonly #watches = new Map<string, Set<WatchHandle>>();
  #listed: { readonly publicKeys: readonly string[]; readonly atMs: number } | undefined;
  #memberKeys: readonly string[] = [];
  #own: GatewayEntry | undefined;
  #entered: Promise<unknown> | undefined;
  #left: Promise<void> | undefined;
  #state: 'outside' | 'refused' | 'entered' | 'elected' = 'outside';
  #isEtcd = false;

  constructor(context: RegistryContext, options: GatewayOptions) {
    this.#session = new ServerSession(context, undefined, REMEDY);
    this.#options = options;
  }

  /** Whether this gateway does the work that only one server may do. In front of a Muster cluster, the members' leader does that work. */
  get isElected(): boolean {
    return this.#state === 'elected' && this.#isEtcd;
  }

  /** Works like `isElected`, but first enters the election. */
  readonly claim = (): boolean => {
    void this.#enter();
    return this.isElected;
  };

  /** Makes this gateway known to the other servers, and resolves after the first attempt. At a member it does nothing. */
  readonly announce = (): Promise<unknown> | undefined => this.#enter();

  /** Asks the other gateways. A gateway asks Muster's members too. */
  readonly ask: QueryPeers = async (question) => {
    await this.#enter();
    // A member that is cut off still knows the gateways, and must not hold up a drain.
    const request = { ...GATEWAYS_SPAN, serializable: !this.#own };
    const listed = await this.#session.range(request, LIST_MS).catch(() => undefined);
    if (!listed) return undefined;
    const others = this.#note(listed.kvs).filter(({ publicKey }) => publicKey !== this.#own?.publicKey);
    const asked = others.map(async (to): Promise<ServerAnswer[]> => {
      const answer = await this.#options.send(to, question).catch((error) => {
        const remedy = 'if it runs, open its peer port to all servers, or set its --advertise-peer-address';
        this.#session.warn(
          { address: to.address, error: error.message },
          `a gateway does not answer: ${remedy}`,
        );
        return undefined;
      });
      return [{ server: `the gateway at ${to.address}`, answer }];
    });
    if (this.#own && listed.header.epoch !== undefined) asked.push(this.#askMembers(question));
    return (await Promise.all(asked)).flat();
  };

  /** Resolves with whether a public key belongs to a listed gateway or to a member. It rejects if the store cannot be asked. */
  async isServer(publicKey: string): Promise<boolean> {
    if (this.#listed?.publicKeys.includes(publicKey) || this.#memberKeys.includes(publicKey)) return true;
    const { kvs, header } = await this.#session.range(GATEWAYS_SPAN, LIST_MS);
    if (this.#note(kvs).some((entry) => entry.publicKey === publicKey)) return true;
    const answers = header.epoch === undefined ? [] : await this.#askMembers(PUBLIC_KEY_QUESTION);
    this.#memberKeys = answers.flatMap(({ answer }) => (answer ? JSON.parse(utf8Text(answer)) : []));
    return this.#memberKeys.includes(publicKey);
  }

  /**
   * Makes this server a gateway, and returns the reads for its `Registry`. The gateway writes its key only at the first read of a
   * service, so that it leaves no trace in a cluster that is not used as a registry.
   */
  serve(own: GatewayEntry, api: EtcdApi): Pick<EtcdApi, 'range' | 'watch'> {
    this.#own = own;
    void this.#expectFormerCallers();
    const findService = ({ key }: { key: Uint8Array }) => serviceOfPrefix(utf8Text(key.subarray(0, 512)));
    const range: EtcdApi['range'] = (request, call) => {
      const entering = this.#state === 'outside' && findService(request) && this.#enter();
      return entering ? entering.then(() => api.range(request, call)) : api.range(request, call);
    };
    const watch: EtcdApi['watch'] = (request, sink, call) => {
      const service = findService(request);
      if (!service) return api.watch(request, sink, call);
      void this.#enter();
      // If the gateway could not write its key, the members cannot query it, and must count its watches as callers.
      const options: EtcdCallOptions = { ...call, ...(this.#state !== 'refused' && { calls: false }) };
      return this.#track(`${service.ns}/${service.name}`, api.watch(request, sink, options));
    };
    return { range, watch };
  }

  /** See `ServerOnlyOptions.catchUp`. `also` is a further watch that the callers depend on. */
  readonly catchUp = (
    { ns, service, revision }: ObserverQuestion,
    also?: WatchHandle,
  ): Promise<void> | undefined => {
    const watches = listPatterns(service).flatMap((name) => [...(this.#watches.get(`${ns}/${name}`) ?? [])]);
    if (also && watches.length > 0) watches.push(also);
    const behind = watches.filter((watch) => watch.nextRevision <= revision);
    for (const watch of behind) watch.requestProgress();
    const wait = async () => {
      for (const pauseMs of PROGRESS_PAUSES_MS)
        if (behind.some((watch) => watch.nextRevision <= revision))
          await sleep(this.#session.context.clock, pauseMs);
    };
    return behind.length > 0 ? wait() : undefined;
  };

  /** Removes this gateway's key. It waits at most `PATIENCE_MS` for the store. */
  async close(): Promise<void> {
    this.#closed.abort();
    if (this.#left) await waitAtMost(this.#session.context.clock, PATIENCE_MS, this.#left);
  }

  #track(name: string, watch: WatchHandle): WatchHandle {
    const watches = this.#watches.get(name) ?? new Set();
    this.#watches.set(name, watches.add(watch));
    const cancel = watch.cancel.bind(watch);
    watch.cancel = () => {
      if (watches.delete(watch) && watches.size === 0) this.#watches.delete(name);
      cancel();
    };
    return watch;
  }

  async #askMembers(question: Uint8Array): Promise<ServerAnswer[]> {
    const { api } = this.#session.context;
    return this.#session
      .call((call) => api.askMembers({ question }, call), LIST_MS)
      .then(({ answers }) =>
        answers.map(({ server, answer }) => ({
          server,
          isMember: true,
          answer: answer.length > 0 ? answer : undefined,
        })),
      )
      .catch(() => [{ server: 'the cluster itself', answer: undefined }]);
  }

  /** Enters the election, and resolves after the first attempt. At a member it does nothing. */
  #enter(): Promise<unknown> | undefined {
    if (!this.#own || this.#entered) return this.#entered;
    const session = this.#session;
    const { signal } = this.#closed;
    const tried = Promise.withResolvers<void>();
    const candidate = {
      election: GATEWAYS_ELECTION,
      name: JSON.stringify(this.#own),
      enter: (_: bigint, ended: AbortSignal) => {
        this.#state = 'entered';
        onAbort(ended, () => (this.#state = 'outside'));
        tried.resolve();
      },
      onRenewed: (kvs: readonly KeyValue[]) => void this.#note(kvs),
      start: () => {
        this.#state = 'elected';
        return () => 0;
      },
    };
    this.#left = session.repeat('other servers cannot find this gateway', signal, async () => {
      try {
        // Reading first shows a missing permission before a lease is granted in vain.
        const { header } = await session.range(GATEWAYS_SPAN);
        this.#isEtcd = header.epoch === undefined;
        await campaign(session, candidate, signal);
      } catch (error) {
        if (isRefusal(error)) this.#state = 'refused';
        tried.resolve();
        throw error;
      }
    });
    this.#entered = waitAtMost(session.context.clock, PATIENCE_MS, tried.promise);
    return this.#entered;
  }

  /** Expects the callers that this gateway may have had before it restarted, unless the store has no key of the registry. */
  async #expectFormerCallers(): Promise<void> {
    const request = { ...toSpan(REGISTRY_PREFIX), limit: 1, keysOnly: true, uncounted: true };
    const found = await this.#session.range(request).catch(() => {});
    if (found?.kvs.length !== 0) this.#options.expectCallers();
  }

  /** Parses the keys of the gateways. If a gateway has gone, its callers are expected at this server. */
  #note(kvs: readonly KeyValue[]): GatewayEntry[] {
    const entries = kvs
      .filter(({ lease }) => lease !== 0n)
      .map(({ value }): GatewayEntry => Object(orElse(() => JSON.parse(utf8Text(value)), {})))
      .filter(({ address, publicKey }) => typeof address === 'string' && typeof publicKey === 'string');
    const publicKeys = entries.map(({ publicKey }) => publicKey);
    const atMs = this.#session.context.clock.nowMs();
    const before = this.#listed && atMs - this.#listed.atMs < RECENT_MS ? this.#listed.publicKeys : [];
    if (before.some((publicKey) => !publicKeys.includes(publicKey))) this.#options.expectCallers();
    this.#listed = { publicKeys, atMs };
    return entries;
  }
}
