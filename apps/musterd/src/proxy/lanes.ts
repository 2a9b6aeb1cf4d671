/** Finds the lane that a host name asks for, and sets or removes the lane in a request's `baggage` header. */
import { unescape as decode } from 'node:querystring';
import { replaceLane } from '@muster/calls';
import { isLaneName, isServiceName } from '@muster/contract';
import type { Client, ServiceView } from '@muster/sdk';
import type { Head } from './exchange.ts';

/** The proxy watches at most this many dotted names to see whether a service registers under them. */
const VIEWS_MAX = 64;
const FIRST_VIEW_MS = 10_000;

/** Puts a request in a lane, or in none. The other members of its `baggage` stay. */
export function setLane({ headers, parsedHeaders }: Head, lane: string | undefined): void {
  for (let i = headers.length - 2; i >= 0; i -= 2)
    if (headers[i]?.toLowerCase() === 'baggage') headers.splice(i, 2);
  // OpenTelemetry would decode `muster%2Dlane`, and pass it on as a lane.
  const others = parsedHeaders.baggage
    ?.split(',')
    .filter((member) => !decode(member).includes('muster-lane'));
  const baggage = replaceLane(others?.join(), lane);
  if (baggage !== '') headers.push('baggage', baggage);
}

/** Tells `shop.alice.localhost`, which names a lane, from `orders.v1.localhost`, which names a service with a dot. */
export class DottedNames {
  readonly #muster: Client;
  /** The dotted names that have had an instance. A name is never removed, so that its requests never go to another service. */
  readonly #services = new Set<string>();
  readonly #views = new Map<string, Promise<ServiceView>>();

  constructor(muster: Client) {
    this.#muster = muster;
  }

  /** Splits a dotted name into a service and a lane. The last label is the lane, unless the whole name is a service. */
  async split(name: string): Promise<{ readonly service: string; readonly lane?: string }> {
    const at = name.lastIndexOf('.');
    const [service, lane] = [name.slice(0, at), name.slice(at + 1)];
    const isLane = isLaneName(lane) && !(isServiceName(name) && (await this.#isService(name)));
    return isLane ? { service, lane } : { service: name };
  }

  async #isService(name: string): Promise<boolean> {
    if (this.#services.has(name)) return true;
    try {
      if ((await (this.#views.get(name) ?? this.#follow(name))).all.length === 0) return false;
      this.#services.add(name);
    } catch (error) {
      this.#forget(name);
      if ((error as { code?: unknown }).code === 'PERMISSION_DENIED') return false;
      throw error;
    }
    this.#forget(name);
    return true;
  }

  #follow(name: string): Promise<ServiceView> {
    const [oldest = ''] = this.#views.keys();
    if (this.#views.size >= VIEWS_MAX) this.#forget(oldest);
    // Without `calls: false`, the proxy would count as a caller of this name, and the console's map of services would show it.
    const view = this.#muster.services.discover(name, {
      calls: false,
      signal: AbortSignal.timeout(FIRST_VIEW_MS),
    });
    this.#views.set(name, view);
    return view;
  }

  #forget(name: string): void {
    this.#views
      .get(name)
      ?.then((view) => view.close())
      .catch(() => {});
    this.#views.delete(name);
  }
}
