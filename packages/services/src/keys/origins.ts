/**
 * The states of the origins that `musterd sync` imports. The elected importer writes each state twice: to a key that lasts, and to
 * one under its lease, whose end shows that it has stopped.
 */
import { abridged, type Clock, orElse, utf8Text } from '@muster/base';
import { isNamespace, isOriginName, ORIGIN_SOURCES, type Origin } from '@muster/contract';
import { toOriginKey } from './service-keys.ts';

type KeyValue = { readonly key: Uint8Array; readonly value: Uint8Array };

const VALUE_BYTES_MAX = 4096;
/** Each origin is a series of `/metrics`. */
const LISTED_MAX = 100;

export const STOPPED = {
  state: 'stopped',
  reason: 'no importer is running, or its log says why it cannot write',
} as const;

export function parseOriginKey(key: string) {
  const [, ns = '', name, leased] = /^\/muster\/~sync\/([^/]+)\/([^/.]+)(\.running)?$/.exec(key) ?? [];
  return isNamespace(ns) && isOriginName(name) ? { ns, name, isLeased: leased !== undefined } : undefined;
}

/** Returns `undefined` unless the value is valid: a client may write anything there. */
export function decodeOrigin(name: string, value: Uint8Array): Origin | undefined {
  return orElse(() => {
    const { source, state, since, reason } = JSON.parse(utf8Text(value.subarray(0, VALUE_BYTES_MAX)));
    const isValid =
      ORIGIN_SOURCES.includes(source) && ['synced', 'unreachable', 'refused', 'empty'].includes(state);
    const why = typeof reason === 'string' && { reason: abridged(reason, 500).toWellFormed() };
    return isValid ? { name, source, state, since: new Date(since).toISOString(), ...why } : undefined;
  }, undefined);
}

export class Origins {
  readonly #clock: Pick<Clock, 'wallMs'>;
  /** These three are by the key that lasts. */
  readonly #written = new Map<string, { readonly ns: string; readonly origin: Origin }>();
  readonly #running = new Set<string>();
  #stoppedSince = new Map<string, string>();

  constructor(clock: Pick<Clock, 'wallMs'>) {
    this.#clock = clock;
  }

  get namespaces(): string[] {
    return Array.from(this.#written.values(), ({ ns }) => ns);
  }

  list(ns: string): Origin[] {
    const origins = [...this.#written].flatMap(([key, written]): Origin | [] => {
      const { origin } = written;
      const since = this.#stoppedSince.get(key);
      if (written.ns !== ns) return [];
      return since ? { ...origin, ...STOPPED, ...(origin.state === 'synced' && { since }) } : origin;
    });
    return origins.sort((a, b) => (a.name < b.name ? -1 : 1)).slice(0, LISTED_MAX);
  }

  /** Takes changes of any keys, or with `isLoad` all that exist. */
  apply(changes: readonly { readonly type: string; readonly kv: KeyValue }[], isLoad: boolean): void {
    if (isLoad) for (const table of [this.#written, this.#running]) table.clear();
    for (const { type, kv } of changes) {
      const { ns, name = '', isLeased } = parseOriginKey(utf8Text(kv.key)) ?? {};
      if (ns === undefined) continue;
      const key = toOriginKey(ns, name);
      const origin = type === 'put' && decodeOrigin(name, kv.value);
      if (!origin) (isLeased ? this.#running : this.#written).delete(key);
      else if (isLeased) this.#running.add(key);
      else this.#written.set(key, { ns, origin });
    }
    const now = new Date(this.#clock.wallMs()).toISOString();
    const stopped = [...this.#written.keys()].filter((key) => !this.#running.has(key));
    this.#stoppedSince = new Map(stopped.map((key) => [key, this.#stoppedSince.get(key) ?? now]));
  }
}
