import { DEFAULT_NAMESPACE, type Routing, type ServiceSelection, type StreamFrame } from '@muster/contract';
import type { RoutingTable } from '@muster/registry';

type RoutingSink = {
  readonly hasRoom: boolean;
  sendRouting(frame: Extract<StreamFrame, { t: 'routing' }>, isChange: boolean): void;
};

/** Sends a client the rules of the services that it follows, and a caller their lanes too. One that does not read gets only their latest state. */
export class RoutingFeed {
  /** The client has not been sent a change at this revision or a later one. */
  owedFrom = Number.POSITIVE_INFINITY;
  readonly #table: RoutingTable;
  readonly #name: { readonly ns: string; readonly service: string };
  readonly #sink: RoutingSink;
  readonly #isCaller: boolean;
  #changed: Set<string> | undefined;
  #off: (() => void) | undefined;

  constructor(
    table: RoutingTable,
    { ns = DEFAULT_NAMESPACE, name, calls = false }: Pick<ServiceSelection, 'ns' | 'name' | 'calls'>,
    sink: RoutingSink,
  ) {
    this.#table = table;
    this.#name = { ns, service: name };
    this.#sink = sink;
    this.#isCaller = calls;
  }

  /** Call this once the store has let the client read. One that `resumes` may have rules that are gone. */
  start(resumes: boolean): void {
    const services = this.#table.list(this.#name).map(this.#select);
    if (services.length > 0 || (resumes && this.#table.isLoaded))
      this.#sink.sendRouting({ t: 'routing', services, replace: true }, resumes);
    this.#off ??= this.#table.subscribe(this.#name, (service) => {
      (this.#changed ??= new Set()).add(service);
      this.owedFrom = Math.min(this.owedFrom, this.#table.changedFrom);
      this.pump();
    });
  }

  /** Call this when the sink has room again. */
  pump(): void {
    if (!this.#changed || !this.#sink.hasRoom) return;
    const { ns } = this.#name;
    const services = [...this.#changed].map(
      (service) => this.#table.get({ ns, service }) ?? { service, routes: [], lanes: [] },
    );
    this.#changed = undefined;
    this.#sink.sendRouting({ t: 'routing', services: services.map(this.#select) }, true);
    this.owedFrom = Number.POSITIVE_INFINITY;
  }

  readonly #select = (routing: Routing): Routing => {
    const { revoked: _, ...rules } = routing;
    return this.#isCaller ? routing : { ...rules, lanes: [] };
  };

  close(): void {
    this.#off?.();
  }
}
