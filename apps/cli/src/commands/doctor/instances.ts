import { randomUUID } from 'node:crypto';
import { connect, isIP } from 'node:net';
import { Prng, utf8TextOrUndefined, withBrackets } from '@muster/base';
import { hostAndPort, isLocal, KvError, parseLaneNamespace } from '@muster/contract';
import { decodeInstance, instanceOfKey, isServing, Origins } from '@muster/services';
import { SCAN_LIMITS, scan } from '@muster/store-access';
import { prefixRange } from '../../client/key-range.ts';
import { callTimeoutMs } from '../../flags/globals.ts';
import { errorText } from '../../process/failure.ts';
import { inParallel } from '../../process/parallel.ts';
import { ask, type DoctorCheck, findClient, type Remark, type Survey } from './survey.ts';

const ADDRESSES_MAX = 1000;
const CONCURRENCY = 64;
/** Each kind of finding names at most this many services. */
const SERVICES_MAX = 20;
/** These errors tell nothing about the address. */
const OWN_ERRORS = /^(EMFILE|ENFILE|ENOBUFS|EAI_AGAIN)$/;
const IMPORTED_REMEDY =
  'Mend it in its origin, or give callers a route to that network. Another cluster can be imported with --via.';

type Target = {
  readonly service: string;
  readonly id: string;
  readonly origin: string | undefined;
  readonly host: string;
  readonly port: number | undefined;
  /** Only an instance that gets calls over TCP has to listen. */
  readonly mustListen: boolean;
};

export const checkInstances: DoctorCheck = async (survey) => {
  const { targets, notes } = await readTargets(survey);
  const urls = survey.members.flatMap(({ info }) => [...(info?.peerUrls ?? []), ...(info?.clientUrls ?? [])]);
  const isOneMachine = [...urls, ...survey.endpoints.map(({ url }) => url)].every(isLocal);
  const isHidden = ({ host }: Target) => !isOneMachine && isLocal(host);
  const listening = targets.filter((target) => target.mustListen && !isHidden(target));
  const addresses = [...Map.groupBy(listening, ({ host, port }) => `${host} ${port}`).values()];
  // They are tried from the end, so that an unreachable network of imported instances leaves time for the others.
  const sample = new Prng(randomUUID())
    .shuffle(addresses)
    .sort(([a], [b]) => Number(!a?.origin) - Number(!b?.origin))
    .slice(-ADDRESSES_MAX);
  const { globals, signal } = survey.call;
  const endMs = performance.now() + callTimeoutMs(globals['command-timeout']);
  const failed: (Target & { readonly error: string })[] = [];
  let tried = 0;
  await inParallel(CONCURRENCY, async () => {
    for (let next = sample.pop(); next && performance.now() < endMs && !signal.aborted; next = sample.pop()) {
      const error = await tryAddress(next[0] as Target, callTimeoutMs(globals['dial-timeout']));
      if (OWN_ERRORS.test(error)) continue;
      tried++;
      if (error) for (const target of next) failed.push({ ...target, error });
    }
  });
  if (tried < addresses.length)
    notes.push({
      reason: `Only a random sample of ${tried} of the ${addresses.length} addresses was tried.`,
    });
  return [
    ...reportByService(
      targets.filter(isHidden),
      'an address that other machines cannot reach',
      'Listen on an address of the network, and register that: --address, or MUSTER_ADDRESS.',
    ),
    ...reportByService(
      failed,
      'an address that does not connect from here',
      'Register the address and port at which callers reach it (--address, --port), or open the firewall. If it is ' +
        'gone for good: musterd ctl service deregister SERVICE ID',
    ),
    ...notes,
  ];
};

/** Reads the instances and origins of all namespaces, for at most --command-timeout. */
async function readTargets(survey: Survey): Promise<{ targets: Target[]; notes: Remark[] }> {
  const targets: Target[] = [];
  const client = findClient(survey);
  if (!client) return { targets, notes: [{ reason: 'No member could be asked.' }] };
  const origins = new Origins({ wallMs: Date.now });
  const stop = new AbortController();
  const error = await ask(survey.call, client, async (api, options) => {
    const keys = { span: prefixRange('/muster/'), serializable: true };
    for await (const { kvs } of scan(api, keys, SCAN_LIMITS, options)) {
      if (stop.signal.aborted) return;
      origins.apply(
        kvs.map((kv) => ({ type: 'put', kv })),
        false,
      );
      for (const kv of kvs) {
        const { namespace } = instanceOfKey(utf8TextOrUndefined(kv.key) ?? '') ?? {};
        // Instances in lanes run on developers' own machines.
        if (namespace === undefined || parseLaneNamespace(namespace).lane !== undefined) continue;

        const instance = decodeInstance(kv, namespace);
        // Callers use the URL if there is one.
        const at =
          instance && ((instance.url && hostAndPort({ url: instance.url })) || hostAndPort(instance));
        if (!at) continue;
        const service = namespace === 'default' ? instance.service : `${namespace}/${instance.service}`;
        const mustListen =
          isServing(instance) && at.port !== undefined && !/^(udp|quic)/i.test(instance.url ?? '');
        targets.push({ service, id: instance.id, origin: instance.origin, ...at, mustListen });
      }
    }
  });
  stop.abort();
  if (!(error instanceof KvError)) return { targets, notes: reportStale(origins) };
  const read = targets.length > 0 ? `Only the first ${targets.length} instances` : 'No instances';
  return { targets, notes: [{ reason: `${read} could be read under /muster/: ${errorText(error)}.` }] };
}

function reportStale(origins: Origins): Remark[] {
  return [...new Set(origins.namespaces)].flatMap((ns) =>
    origins
      .list(ns)
      .filter(({ state }) => state !== 'synced')
      .map(({ name, state, reason = state }) => ({
        problem: `The instances from ${name} in the namespace ${ns} are not kept up to date: ${reason}.`,
        remedy: `Check its importer. If it is gone for good: musterd sync remove ${name} --namespace ${ns}`,
      })),
  );
}

/** Connects, and closes without sending anything. Resolves with the error's code, which is empty on success. */
function tryAddress({ host, port = 0 }: Target, timeout: number): Promise<string> {
  const socket = connect({ host, port, timeout });
  // Names wait for each other in the system's resolver.
  let isResolved = isIP(host) !== 0;
  return new Promise<string>((resolve) => {
    socket.on('lookup', () => (isResolved = true));
    socket.on('connect', () => resolve(''));
    // After a stall of this process, the timer runs before a connection is noticed.
    socket.on('timeout', () => setImmediate(resolve, isResolved ? 'ETIMEDOUT' : 'EAI_AGAIN'));
    socket.on('error', ({ code = 'an error' }: NodeJS.ErrnoException) =>
      resolve(code === 'ECONNRESET' ? '' : code),
    );
  }).finally(() => socket.destroy());
}

/** The instances of an origin count as one service, because they mostly fail for one reason. */
function reportByService(
  targets: readonly (Target & { error?: string })[],
  what: string,
  remedy: string,
): Remark[] {
  const services = [...Map.groupBy(targets, ({ service, origin }) => (origin ? `~${origin}` : service))].sort(
    ([a], [b]) => (a < b ? -1 : 1),
  );
  const problems = services.slice(0, SERVICES_MAX).map(([, all]) => {
    const { service, id, origin, host, port, error } = all[0] as (typeof all)[number];
    const address = [withBrackets(host), port].filter(Boolean).join(':');
    const others =
      all.length > 1
        ? ` So have ${all.length - 1} more ${origin ? `from ${origin}` : 'of its instances'}.`
        : '';
    const problem = `The instance ${id} of ${service} has ${what}: ${address}${error ? ` (${error})` : ''}.${others}`;
    return { problem, remedy: origin ? IMPORTED_REMEDY : remedy };
  });
  if (services.length > SERVICES_MAX)
    problems.push({
      problem: `${services.length - SERVICES_MAX} more services have instances with ${what}.`,
      remedy,
    });
  return problems;
}
