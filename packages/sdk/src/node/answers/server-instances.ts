/** The instances that one server is registered as. It decides for which of them a request counts, and under which operation. */
import { MISDIRECTED, SERVICE_HEADER } from '@muster/calls';
import { isGrpcType } from './answer.ts';
import { isFromChecker } from './business.ts';
import type { ExchangeResult, ServedRequestHead } from './exchange.ts';
import type { InstanceCounter } from './instance-counter.ts';
import { Routes } from './routes.ts';

/** A request that was refused because it is for another service is no business of this one. */
const REFUSED = String(MISDIRECTED);

export type CountedInstance = {
  /** The qualified name of its service and `@`, with which the `SERVICE_HEADER` of its callers begins. */
  readonly prefix: string;
  /** The path of its own health check. */
  readonly checkPath: string | undefined;
  readonly counter: InstanceCounter;
};

export class ServerInstances {
  readonly #all = new Set<CountedInstance>();
  readonly #routes = new Routes();
  /** If the server is several instances of one service, only the first of those gets the requests. */
  #counting: readonly CountedInstance[] = [];
  #checkPaths: readonly string[] = [];

  get isEmpty(): boolean {
    return this.#counting.length === 0;
  }

  get hasTrial(): boolean {
    return this.#counting.some(({ counter }) => counter.hasTrial);
  }

  add(instance: CountedInstance): void {
    this.#all.add(instance);
    this.#arrange();
  }

  delete(instance: CountedInstance): void {
    this.#all.delete(instance);
    this.#arrange();
  }

  markDue(): void {
    for (const { counter } of this.#counting) counter.markDue();
  }

  /** Counts a result so many times, and returns true, if the request is business. */
  count(request: ServedRequestHead, result: ExchangeResult, times: number): boolean {
    const operation = result.status === REFUSED ? undefined : this.#findBusiness(request);
    if (operation === undefined) return false;

    const named = this.#findNamed(request);
    named?.counter.count(operation, result, true, times);
    if (named) return true;

    // A request that names no service is evidence for all of them, but only the first has it in its traffic figures.
    for (const instance of this.#counting)
      instance.counter.count(operation, result, instance !== this.#counting[0], times);
    return true;
  }

  #arrange(): void {
    const all = [...this.#all];
    const byService = Map.groupBy(all, ({ prefix }) => prefix);
    this.#counting = Array.from(byService.values(), ([first]) => first as CountedInstance);
    // The root is business even if a check asks for it.
    this.#checkPaths = all.map(({ checkPath = '/' }) => checkPath).filter((path) => path !== '/');
  }

  /** Returns the name of a request's operation, unless the request only checks the server. */
  #findBusiness({ method, path, headers }: ServedRequestHead): string | undefined {
    if (isFromChecker(method, headers['user-agent'])) return undefined;
    if (method === 'GET' && this.#checkPaths.includes(path)) return undefined;

    const isGrpc = method === 'POST' && isGrpcType(headers['content-type'] ?? '');
    const { name, isBusiness } = this.#routes.find(method, path, isGrpc);
    return isBusiness ? name : undefined;
  }

  /** A header that names another service was meant for a proxy in front of this server, which has passed it on. */
  #findNamed({ headers }: ServedRequestHead): CountedInstance | undefined {
    const header = headers[SERVICE_HEADER];
    if (typeof header !== 'string') return undefined;
    return this.#counting.find(({ prefix }) => header.startsWith(prefix));
  }
}
