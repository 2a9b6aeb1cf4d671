/** Child process with all registrations of a soak: SDK clients, each with a few hundred instances as one host has. */
import { subscribe } from 'node:diagnostics_channel';
import { Prng, prefixEnd, utf8 } from '@muster/base';
import { type Client, connect, type Registration } from '@muster/sdk';
import { base64, fromBase64, post } from '../../support/etcd-json.ts';
import { serveCalls } from './call-port.ts';
import { Histogram, type PackedHistogram } from './histogram.ts';
import type { Plan } from './settings.ts';

const REGISTERED_AT_ONCE = 100;
const TEXTS_KEPT = 20;
/** A new leader adds up to an election timeout to a lease. */
const LEASE_GRACE_MS = 10_000;
const LOOK_AGAIN_MS = 500;
/** For the keys of all of them. */
const RANGE_TIMEOUT_MS = 60_000;
const KEEPALIVE_PATH = '/v1/leases/keepalive';
const PREFIX = '/muster/default/services/';

type RegistrationsStart = { readonly plan: Plan; readonly urls: readonly string[] };
export type RegistrationsReport = {
  readonly registered: number;
  /** Registered and deregistered since the last report. */
  readonly came: number;
  readonly went: number;
  /** Keepalive requests answered. */
  readonly keepalives: number;
  /** Times that an instance was not there, or could not be counted on, and had to be put back. */
  readonly repairs: number;
  /** One of them, and why. */
  readonly repair: string;
  /** What went wrong for good. */
  readonly violations: readonly string[];
  readonly keepalive: PackedHistogram;
};

type Host = {
  client: Client;
  readonly service: string;
  readonly registrations: Map<string, Registration>;
  /** Instances away or on their way. */
  cycling: number;
  /** The whole client is. */
  leaving: boolean;
};

let plan: Plan;
let urls: readonly string[] = [];
let prng = new Prng('');
let hosts: Host[] = [];
const churns: NodeJS.Timeout[] = [];
/** Departures and returns under way. */
const underWay = new Set<Promise<void>>();
let counts = { came: 0, went: 0, repairs: 0 };
let repair = '';
let violations: string[] = [];
let keepalive = new Histogram();

// The SDK does not say how long a renewal takes; its HTTP client says so of every request.
const sentAtMs = new WeakMap<object, number>();
type RequestMessage = { readonly request: { readonly path: string } };
subscribe('undici:request:create', (message) => {
  const { request } = message as RequestMessage;
  if (request.path === KEEPALIVE_PATH) sentAtMs.set(request, performance.now());
});
subscribe('undici:request:headers', (message) => {
  const sent = sentAtMs.get((message as RequestMessage).request);
  if (sent !== undefined) keepalive.record(performance.now() - sent);
});
subscribe('undici:websocket:open', (message) => {
  const { websocket } = message as { readonly websocket: WebSocket };
  const send = websocket.send.bind(websocket);
  let sent = 0;
  websocket.send = (text) => {
    if (String(text).startsWith('{"t":"renew"')) sent = performance.now();
    send(text);
  };
  websocket.addEventListener('message', ({ data }) => {
    if (data.startsWith('{"t":"renewed"')) keepalive.record(performance.now() - sent);
  });
});

const calls = {
  /** Resolves when all are registered. */
  async start(start: RegistrationsStart): Promise<void> {
    ({ plan, urls } = start);
    prng = new Prng(`${plan.settings.seed}/registrations`);
    hosts = Array.from({ length: plan.clients }, (_, i) => ({
      client: connect({ endpoints: urls }),
      service: `soak-${i}`,
      registrations: new Map(),
      cycling: 0,
      leaving: false,
    }));
    const ids = Array.from({ length: plan.settings.registrations }, (_, i) => i);
    for (let at = 0; at < ids.length; at += REGISTERED_AT_ONCE) {
      await Promise.all(
        ids
          .slice(at, at + REGISTERED_AT_ONCE)
          .map((i) => register(hosts[i % hosts.length] as Host, `instance-${i}`)),
      );
    }
  },
  /** Instances leave and come back from now on, and whole clients. */
  churn(): void {
    const instances = setInterval(
      () => run(cycleInstance(prng.pick(hosts))),
      1000 / plan.churnPerSecond.registrations,
    );
    churns.push(
      instances,
      setInterval(() => run(cycleClient(prng.pick(hosts))), plan.clientChurnMs),
    );
  },
  /** What happened since the last report. */
  report(): RegistrationsReport {
    const registered = hosts.reduce((sum, host) => sum + host.registrations.size, 0);
    const report = {
      registered,
      ...counts,
      repair,
      violations,
      keepalives: keepalive.total,
      keepalive: keepalive.pack(),
    };
    counts = { came: 0, went: 0, repairs: 0 };
    violations = [];
    keepalive = new Histogram();
    return report;
  },
  stopChurn(): void {
    for (const churn of churns) clearInterval(churn);
  },
  /**
   * Compares what the store has with what is wanted until they agree; says what differs in the end. What could not be
   * deregistered while a member was gone may be there until its lease ends.
   */
  async settle(): Promise<string[]> {
    while (underWay.size > 0) await Promise.all(underWay);
    const deadline = performance.now() + plan.ttlSeconds * 1000 + LEASE_GRACE_MS;
    for (;;) {
      const wrong = await differences();
      if (wrong.length === 0 || performance.now() > deadline) return wrong;
      await new Promise((resolve) => setTimeout(resolve, LOOK_AGAIN_MS));
    }
  },
};
export type RegistrationsCalls = typeof calls;

function run(work: Promise<void>): void {
  const noticed = work
    .catch((error: unknown) => {
      if (violations.length < TEXTS_KEPT) violations.push(`a registration came to nothing: ${error}`);
    })
    .finally(() => underWay.delete(noticed));
  underWay.add(noticed);
}

async function register(host: Host, id: string): Promise<void> {
  const name = host.service;
  const ttl = `${plan.ttlSeconds}s` as const;
  const registration = await host.client.services.register({
    name,
    id,
    ttl,
    url: `http://${id}.example:8080`,
    shutdown: false,
  });
  registration.on('state', ({ state, cause }) => {
    if (state !== 'lost') return;
    counts.repairs++;
    repair = `${name}/${id}: ${cause}`;
  });
  counts.came++;
  host.registrations.set(id, registration);
}

function away(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, prng.int(...plan.awayMs)));
}

async function cycleInstance(host: Host): Promise<void> {
  if (host.registrations.size === 0 || host.leaving) return;
  const [id, registration] = prng.pick([...host.registrations]);
  host.registrations.delete(id);
  host.cycling++;
  try {
    await registration.close();
    counts.went++;
    await away();
    await register(host, id);
  } finally {
    host.cycling--;
  }
}

/** Not while one of its instances comes or goes: what is asked of a closed client fails. */
async function cycleClient(host: Host): Promise<void> {
  if (host.cycling > 0 || host.leaving) return;
  host.leaving = true;
  const ids = [...host.registrations.keys()];
  host.registrations.clear();
  await host.client.close();
  counts.went += ids.length;
  await away();
  host.client = connect({ endpoints: urls });
  for (let at = 0; at < ids.length; at += REGISTERED_AT_ONCE) {
    await Promise.all(ids.slice(at, at + REGISTERED_AT_ONCE).map((id) => register(host, id)));
  }
  host.leaving = false;
}

async function differences(): Promise<string[]> {
  const stored = new Set(await storedKeys());
  const wanted = hosts.flatMap(({ service, registrations }) =>
    [...registrations.keys()].map((id) => `${PREFIX}${service}/${id}`),
  );
  const missing = wanted.filter((key) => !stored.delete(key));
  return [...missing.map((key) => `${key} is lost`), ...[...stored].map((key) => `${key} is left over`)];
}

async function storedKeys(): Promise<string[]> {
  const range = { key: base64(PREFIX), range_end: base64(prefixEnd(utf8(PREFIX))), keys_only: true };
  const answer = await post(urls[0] as string, '/v3/kv/range', range, RANGE_TIMEOUT_MS);
  return ((answer as { kvs?: { key: string }[] }).kvs ?? []).map(({ key }) => fromBase64(key));
}

serveCalls(calls);
