/** Lists and watches one collection of the API server. */
import { setTimeout } from 'node:timers/promises';
import { abridged, orElse, trustListed } from '@muster/base';
import { Client } from '@muster/calls/undici';
import type { Dispatcher } from 'undici';
import { type Kubeconfig, LoginError } from './kubeconfig.ts';
import type { Kind, KubeObject } from './objects.ts';

const PAGE_SIZE = 500;
const CONNECT_TIMEOUT_MS = 5000;
/** TCP probes an idle connection after this time, and so notices a host that has died. */
const KEEP_ALIVE_MS = 5000;
/** A response may be silent for this much longer than a watch lasts. */
const SILENCE_MS = 15_000;
/** Kubernetes stores no object above 1.5 MiB, unless it is configured to. */
const EVENT_CHARS_MAX = 2 ** 25;
const REMEDIES: Readonly<Record<number, string>> = {
  401: 'Kubernetes does not accept the login, so renew the token or the certificate',
  403: 'bind the importer to a role with list and watch on services, endpointslices and pods in each --kube-namespace',
};

type Body = Dispatcher.ResponseData['body'];
type Page = { metadata: { resourceVersion: string; continue?: string }; items: KubeObject[] | null };
type CollectionOptions = {
  readonly config: Kubeconfig;
  readonly kind: Kind;
  readonly namespace: string;
  readonly watchSeconds: number;
  readonly signal: AbortSignal;
  onObject(object: KubeObject, isDeleted: boolean): void;
};

/** Its methods reject with a `LoginError` if the login fails or is refused. After any error, list again. */
export class ResourceCollection {
  /** The uid of the login's priority level. It is new in every store, and reading it needs no permission. */
  store: string | undefined;
  readonly #options: CollectionOptions;
  #version = '';

  constructor(options: CollectionOptions) {
    this.#options = options;
  }

  /** Pages bound the memory as a streaming list would, and every version of Kubernetes has them. */
  async list(): Promise<void> {
    let next = '';
    do {
      const { metadata, items } = await this.#getPage(PAGE_SIZE, next);
      for (const item of items ?? []) this.#options.onObject(item, false);
      this.#version = metadata.resourceVersion;
      next = metadata.continue ?? '';
    } while (next);
  }

  /** Resolves when the watch is accepted, with a function that follows it and its successors until one fails. */
  async watch(): Promise<() => Promise<never>> {
    const first = await this.#openWatch();
    return async () => {
      for (let body = first; ; body = await this.#openWatch()) {
        const before = this.#version;
        // A proxy that ends every watch at once must not cause a busy loop.
        await Promise.all([
          this.#readEvents(body),
          setTimeout(1000, undefined, { signal: this.#options.signal }),
        ]).catch((error) => {
          throw new Error(`the watch on Kubernetes' ${this.#options.kind} has ended: ${error.message}`);
        });
        if (this.#version !== before) continue;
        // A watch that is ahead of a restored store is as silent as one in an idle cluster.
        const { metadata } = await this.#getPage(1);
        if (Number(metadata.resourceVersion) < Number(before))
          throw new Error('the store of Kubernetes was restored');
      }
    };
  }

  async #readEvents(body: Body): Promise<void> {
    const decoder = new TextDecoder();
    let rest = '';
    for await (const chunk of body) {
      const lines = decoder.decode(chunk, { stream: true }).split('\n');
      lines[0] = rest + lines[0];
      rest = lines.pop() as string;
      if (rest.length > EVENT_CHARS_MAX) throw new Error('an event is too long');
      for (const line of lines.filter(Boolean)) {
        const { type, object } = JSON.parse(line);
        if (type === 'ERROR') throw new Error(`${object.code} ${object.message}`);
        if (type !== 'BOOKMARK') this.#options.onObject(object, type === 'DELETED');
        this.#version = object.metadata.resourceVersion;
      }
    }
  }

  async #getPage(limit: number, next = ''): Promise<Page> {
    const text = await (await this.#request({ limit, continue: next }, 'PartialObjectMetadataList')).text();
    const page = orElse(() => JSON.parse(text), undefined);
    if (page?.metadata?.resourceVersion) return page;
    throw new Error('the answer is not a list of Kubernetes: check the server in the kubeconfig');
  }

  #openWatch(): Promise<Body> {
    const query = { resourceVersion: this.#version, timeoutSeconds: this.#options.watchSeconds };
    return this.#request({ watch: true, allowWatchBookmarks: true, ...query }, 'PartialObjectMetadata');
  }

  /** Requests are rare, so each has a connection of its own, with the newest certificates and to a server that still accepts some. */
  async #request(query: object, podsAs: string): Promise<Body> {
    const { config, kind, namespace, watchSeconds, signal } = this.#options;
    const { server, tls, token } = await config.load(signal);
    const group = kind === 'endpointslices' ? 'apis/discovery.k8s.io' : 'api';
    const { origin, pathname: path } = new URL(`${server}/${group}/v1/namespaces/${namespace}/${kind}`);
    const timeoutMs = watchSeconds * 1000 + SILENCE_MS;
    const client = new Client(origin, {
      connect: { ...trustListed(tls), timeout: CONNECT_TIMEOUT_MS, keepAliveInitialDelay: KEEP_ALIVE_MS },
      allowH2: false,
      headersTimeout: timeoutMs,
      bodyTimeout: timeoutMs,
    });
    const headers = {
      accept: kind === 'pods' ? `application/json;as=${podsAs};g=meta.k8s.io;v=v1` : 'application/json',
      'user-agent': 'musterd-sync',
      ...(token && { authorization: `Bearer ${token}` }),
    };
    const response = client.request({ method: 'GET', path, query, headers, signal });
    // This lets the request finish.
    client.close(() => {});
    const { statusCode, body, ...head } = await response.catch((error) => {
      throw new Error(`cannot reach Kubernetes at ${origin}: ${error.message || error.code}`);
    });
    this.store = head.headers['x-kubernetes-pf-prioritylevel-uid'] as string | undefined;
    if (statusCode === 200) return body;
    if (statusCode === 401) config.forgetCredential();
    const text = await body.text();
    const answer = `${origin} answered ${statusCode}: ${abridged(
      orElse(() => JSON.parse(text).message.trim(), text),
      250,
    )}`;
    throw REMEDIES[statusCode] ? new LoginError(`${REMEDIES[statusCode]} (${answer})`) : new Error(answer);
  }
}
