/** Counts observers by caller and called service. */
import type { Steps } from '@muster/base';
import { type Call, type CallList, listPatterns } from '@muster/contract';
import { type ReportedGaps, reportGaps } from '../presence/gaps.ts';
import { listServices, type ObserverClient } from './observer.ts';
import type { Observers } from './observers.ts';

/** With `services`, only the calls to and from these services are wanted. */
export type CallsQuestion = { readonly ns: string; readonly services?: readonly string[] | undefined };

/** The calls of one server's clients. */
type CallsReport = Omit<CallList, 'unknown'> & ReportedGaps;

type Caller = Pick<Call, 'from' | 'program'>;

/** A list has at most this many calls. */
const CALLS_MAX = 5000;
/** One step looks at this many subscriptions. */
const STEP_ENTRIES = 256;
/** The SDK in Node appends its host and process id to the name of its program. */
const HOST_AND_PROCESS = / on \S+, process \d+$/;

/** Adds up the clients of equal calls, and keeps a bounded number of calls. */
class CallCounter {
  readonly #calls = new Map<string, Call>();
  /** Whether calls were left out. */
  more = false;

  add({ from, program }: Caller, to: string, clients: number): void {
    // Only a program's name can contain a space.
    const key = `${to} ${from ?? ''} ${program ?? ''}`;
    const known = this.#calls.get(key);
    if (known) known.clients += clients;
    else if (this.#calls.size === CALLS_MAX) this.more = true;
    else this.#calls.set(key, { ...(from && { from }), ...(program && { program }), to, clients });
  }

  list(): Omit<CallList, 'unknown'> {
    const calls = [...this.#calls.keys()].sort().map((key) => this.#calls.get(key) as Call);
    return { calls, ...(this.more && { more: true }) };
  }
}

/** Reports the calls of this server's clients. */
export function* reportCalls(table: Observers, { ns, services }: CallsQuestion): Steps<CallsReport> {
  const wanted = services && new Set(services);
  const wantedPatterns = services && new Set(services.flatMap(listPatterns));
  const counter = new CallCounter();
  /** Each client is counted once for a service, although it may subscribe to the service several times with different filters. */
  const clients = new Map<ObserverClient, { readonly callers: readonly Caller[]; countedFor?: string }>();
  let undeclared = 0;
  let looked = 0;
  for (const calling of table.listCallings(ns)) {
    if (++looked % STEP_ENTRIES === 0) yield;
    if (calling === undefined) continue;
    const { service, client, login, isDeclared } = calling;
    const isCalled = wantedPatterns?.has(service) ?? true;
    if (!isDeclared) {
      if (isCalled) undeclared++;
      continue;
    }
    let known = clients.get(client);
    if (known === undefined) {
      known = { callers: listCallers(client, ns, login.user) };
      clients.set(client, known);
    }
    if (known.countedFor === service) continue;
    known.countedFor = service;
    const named = login.user ? undefined : client.listNamedCallers?.(ns, service);
    for (const caller of named?.map((from) => toCaller(client, from)) ?? known.callers)
      if (isCalled || wanted?.has(caller.from ?? '')) counter.add(caller, service, 1);
  }
  return { ...counter.list(), ...reportGaps([{ kind: 'undeclared', count: undeclared }]) };
}

/** Names a client by its user, or else by the services that it registers, or else by its program. */
export function listCallers(observer: ObserverClient, ns: string, user: string | undefined): Caller[] {
  const services = listServices(observer, ns, user);
  return (services.length > 0 ? services : ['']).map((from) => toCaller(observer, from, user));
}

/** An empty `from` stands for the client's program. */
export const toCaller = ({ client }: ObserverClient, from: string, user?: string): Caller =>
  from ? { from } : { program: user || client.replace(HOST_AND_PROCESS, '') };

/** Adds up the reports of all servers. A calling service that the client may not read is counted without its name. */
export function* mergeCalls(
  reports: readonly CallsReport[],
  mayRead: (name: string) => boolean,
  unknown: string[],
): Steps<CallList> {
  const counter = new CallCounter();
  for (const { calls, more = false } of reports) {
    counter.more ||= more;
    for (const edge of calls) {
      if (mayRead(edge.to))
        counter.add(edge.from === undefined || mayRead(edge.from) ? edge : {}, edge.to, edge.clients);
    }
    yield;
  }
  return { ...counter.list(), unknown };
}
