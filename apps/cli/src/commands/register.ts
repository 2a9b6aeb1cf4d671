import { randomBytes } from 'node:crypto';
import {
  ifAbsent,
  ifModRevision,
  isInstanceHost,
  MASS_LOSS_MIN,
  parseSeconds,
  servicesPrefix,
  withMembers,
} from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import type { EtcdClient } from '../client.ts';
import { badArgs, errorText, Failure, onlyArg } from '../failure.ts';
import type { Call, Run } from '../line/command.ts';
import { aborted, pause } from '../pause.ts';
import { guard, type Written } from '../queue.ts';
import { bytesOf, prefixRange } from '../range.ts';
import { openSession } from '../session.ts';
import type { REGISTER_FLAGS, SERVICE_FLAGS } from '../tree/service.ts';
import { forGo } from './service.ts';
import { documentIn, instanceKey, instanceOf, objectOf, overrideKey } from './service-documents.ts';

/** The REST API's rules for service names and instance ids. */
const SERVICE = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;
const INSTANCE = /^[A-Za-z0-9][A-Za-z0-9._:@-]{0,127}$/;
const TTL_SECONDS = { min: 2, max: 86_400 };
/** The pause between attempts to restore a lost registration. */
const RETRY_MS = 1000;
/** Others may write the instance between reading and writing. */
const TRIES = 10;

type RegisterCall = Call<typeof REGISTER_FLAGS>;

/** Keeps an instance registered under its own lease until stopped, and registers again if the lease or the key is lost. */
export const serviceRegister: Run<typeof REGISTER_FLAGS> = async (call) => {
  const service = onlyArg(call.args, 'service register command needs a service as its argument');
  const { id = '' } = call.flags;
  const name = { service, id: id === '' ? randomBytes(8).toString('hex') : id };
  if (!SERVICE.test(service))
    throw badArgs(
      `${service}: a service's name begins with a letter or a digit, and has up to 128 of those and '._-'`,
    );
  if (!INSTANCE.test(name.id))
    throw badArgs(
      `--id ${id}: an id begins with a letter or a digit, and has up to 128 of those and '._:@-'`,
    );
  const document = documentOf(call.flags);
  const client = await call.connect();
  const shown = `Instance ${name.id} of ${service}`;
  let isKnown = false;
  while (!call.signal.aborted) {
    try {
      const session = await openSession(client, document.ttl, call.signal);
      let isGone = false;
      try {
        void guard(client, session, await write(call, client, { ...name, lease: session.lease, document }));
        call.io.out(`${shown} is registered${isKnown ? ' again' : ''}\n`);
        isKnown = true;
        await aborted(session.ended);
      } finally {
        isGone = await session.close();
      }
      if (session.lost) call.io.err(`${shown} was lost\n`);
      else if (isGone) call.io.out(`${shown} is deregistered\n`);
      else throw new Failure(`${shown} could not be deregistered: it ends within ${document.ttl} s`);
    } catch (error) {
      if (!isKnown || error instanceof Failure) throw error;
      call.io.err(`${shown} cannot be registered: ${errorText(error)}\n`);
      await pause(RETRY_MS, call.signal);
    }
  }
};

/** Builds the instance's document as the REST API stores it. */
function documentOf(flags: RegisterCall['flags']) {
  const { address, port } = flags;
  if (address === '')
    throw badArgs('--address is missing: expected the host at which the instance is reached');
  if (!isInstanceHost(address))
    throw badArgs(`--address ${address}: expected a host name or an IP address, without a port`);
  if (port !== 0 && !(port > 0 && port < 65_536)) throw badArgs(`--port ${port}: expected 1 to 65535`);
  const ttl = parseSeconds(flags.ttl);
  if (ttl === undefined || ttl < TTL_SECONDS.min || ttl > TTL_SECONDS.max) {
    throw badArgs(`--ttl ${flags.ttl}: expected ${TTL_SECONDS.min}s to 24h`);
  }
  const metadata = Object.fromEntries(
    flags.meta.map((pair) => {
      const equals = pair.indexOf('=');
      if (equals <= 0) throw badArgs(`--meta ${pair}: expected name=value`);
      return [pair.slice(0, equals), pair.slice(equals + 1)];
    }),
  );
  return {
    address,
    ...(port !== 0 && { port }),
    ...(flags.meta.length > 0 && { metadata }),
    status: 'up',
    health: 'unknown',
    ttl,
  };
}

type Registration = {
  readonly service: string;
  readonly id: string;
  readonly lease: bigint;
  readonly document: object;
};

/** Replaces the instance's document, but keeps an operator's override and the time of registration. */
async function write(call: RegisterCall, client: EtcdClient, registration: Registration): Promise<Written> {
  const { service, id, lease, document } = registration;
  const { api, options } = client;
  const key = instanceKey(call.flags.namespace, service, id);
  for (let attempt = 0; attempt < TRIES; attempt++) {
    const [before] = (await api.range({ key }, options(call.signal))).kvs;
    const [set] = (await api.range({ key: overrideKey(key) }, options(call.signal))).kvs;
    const stored = before && documentIn(before.value);
    const override = before ? objectOf(stored?.override) : set && documentIn(set.value);
    const registeredAt = stored?.registeredAt ?? new Date().toISOString();
    const value = bytesOf(JSON.stringify({ ...document, registeredAt, ...(override && { override }) }));
    const { succeeded, header } = await api.txn(
      {
        compare: [ifModRevision(key, before?.modRevision), ifModRevision(overrideKey(key), set?.modRevision)],
        success: [{ type: 'put', put: { key, value, lease } }],
        failure: [],
      },
      options(call.signal),
    );
    if (succeeded)
      return { kv: { key, createRevision: before?.createRevision ?? header.revision ?? 0 }, header };
  }
  throw new Failure(`instance ${id} of service ${service} changes too often: tried ${TRIES} times`);
}

export const serviceDeregister: Run<typeof SERVICE_FLAGS> = async (call) => {
  const [service, id] = call.args;
  if (!service || !id || call.args.length !== 2) {
    throw badArgs('service deregister command needs a service and an instance as its arguments');
  }
  const { namespace } = call.flags;
  const client = await call.connect();
  const { api, options } = client;
  const key = instanceKey(namespace, service, id);
  // A full store or a missing permission must not keep the instance from being deleted.
  await markLeaving(call, client, key).catch(() => {});
  const { prevKvs } = await api.deleteRange({ key, prevKv: true }, options(call.signal));
  const [kv] = prevKvs;
  if (!kv) throw new Failure(`no instance ${id} of service ${service} in namespace ${namespace}`);
  call.io.out(`Instance ${id} of ${service} is deregistered\n`);
  if (kv.lease === 0n) return;
  try {
    const success = forGo(id, withoutCalls(kv), kv.lease);
    if (success.length > 0)
      await api.txn({ compare: [ifAbsent(key)], success, failure: [] }, options(call.signal));
  } catch (error) {
    call.io.err(`warning: its key for Go's resolver stays until its lease ends: ${errorText(error)}\n`);
  }
  try {
    await api.leaseRevokeUnused({ id: kv.lease }, options(call.signal));
  } catch {
    // Other keys use the lease, or else it will expire by itself.
  }
};

/** Callers take the deletion of most of a service's instances for an outage, unless those were draining. */
async function markLeaving(
  call: Call<typeof SERVICE_FLAGS>,
  { api, options }: EtcdClient,
  key: Uint8Array,
): Promise<void> {
  const { namespace } = call.flags;
  const [kv] = (await api.range({ key }, options(call.signal))).kvs;
  const instance = kv && instanceOf(kv, namespace);
  if (!kv || instance?.status !== 'up') return;
  const service = prefixRange(servicesPrefix(namespace, instance.service));
  if ((await api.range({ ...service, countOnly: true }, options(call.signal))).count < MASS_LOSS_MIN) return;
  const put = { key, value: withMembers(kv.value, { status: 'draining' }), ignoreLease: true };
  await api.txn(
    { compare: [ifModRevision(key, kv.modRevision)], success: [{ type: 'put', put }], failure: [] },
    options(call.signal),
  );
}

/** Returns a document for which `forGo` deletes the instance's key for Go's resolver. */
function withoutCalls({ value }: KeyValue): Uint8Array {
  return bytesOf(JSON.stringify({ ...documentIn(value), health: 'critical' }));
}
