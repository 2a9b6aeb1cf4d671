import { randomBytes, randomUUID } from 'node:crypto';
import { Prng } from '@muster/base';
import {
  idToHex,
  isInstanceHost,
  isWildcard,
  KvError,
  parseSeconds,
  type Registration,
} from '@muster/contract';
import { NodeClock } from '@muster/http-server/clock';
import type { CallOptions } from '@muster/kv';
import { type InstanceId, instanceKey, loopbackWarning, Registry } from '@muster/registry';
import type { EtcdClient } from '../../client/connect.ts';
import { guard } from '../../client/mutex.ts';
import { openSession } from '../../client/session.ts';
import type { Call, Run } from '../../parser/command.ts';
import { badArgs, errorText, Failure, onlyArg } from '../../process/failure.ts';
import { aborted, pause } from '../../process/pause.ts';
import type { DRAIN_FLAGS, REGISTER_FLAGS, SERVICE_FLAGS } from './definitions.ts';
import { checkNamespace, INSTANCE, INSTANCE_RULE, SERVICE, SERVICE_RULE } from './names.ts';

/** The REST API's rules for metadata and TTLs. */
const METADATA = { pairs: 64, length: 4096 };
const TTL_SECONDS = { min: 2, max: 86_400 };
/** The pause between attempts to restore a lost registration. */
const RETRY_MS = 1000;

type RegisterCall = Call<typeof REGISTER_FLAGS>;

/** Keeps an instance registered under its own lease until stopped, and registers again if the lease or the key is lost. */
export const serviceRegister: Run<typeof REGISTER_FLAGS> = async (call) => {
  const service = onlyArg(call.args, 'service register command needs a service as its argument');
  const { id = '' } = call.flags;
  const name = { ns: call.flags.namespace, service, id: id === '' ? randomBytes(8).toString('hex') : id };
  checkNamespace(name.ns);
  if (!SERVICE.test(service)) throw badArgs(`${service}: ${SERVICE_RULE}`);
  if (!INSTANCE.test(name.id)) throw badArgs(`--id ${id}: ${INSTANCE_RULE}`);
  const { put, ttlSeconds } = parseRegistrationFlags(call.flags);
  const client = await call.connect();
  const shown = `Instance ${name.id} of ${service}`;
  let isKnown = false;
  while (!call.signal.aborted) {
    try {
      const session = await openSession(client, ttlSeconds, call.signal);
      let isGone = false;
      try {
        const { header, createRevision } = await write(call, client, name, (registry, options) =>
          registry.register(name, { ...put, ttl: ttlSeconds, leaseId: idToHex(session.lease) }, options),
        );
        void guard(client, session, { kv: { key: instanceKey(name), createRevision }, header });
        call.io.out(`${shown} is registered${isKnown ? ' again' : ''}\n`);
        const warning = !isKnown && (await loopbackWarning(client.api, put, client.options(call.signal)));
        if (warning) call.io.err(`Warning: ${warning}\n`);
        isKnown = true;
        await aborted(session.ended);
      } finally {
        isGone = await session.close();
      }
      if (session.lost) call.io.err(`${shown} was lost\n`);
      else if (isGone) call.io.out(`${shown} is deregistered\n`);
      else throw new Failure(`${shown} could not be deregistered: it ends within ${ttlSeconds} s`);
    } catch (error) {
      if (!isKnown || error instanceof Failure) throw error;
      call.io.err(`${shown} cannot be registered: ${errorText(error)}\n`);
      await pause(RETRY_MS, call.signal);
    }
  }
};

function parseRegistrationFlags(flags: RegisterCall['flags']): Registration {
  const { address, port } = flags;
  if (address === '')
    throw badArgs('--address is missing: expected the host at which the instance is reached');
  if (!isInstanceHost(address))
    throw badArgs(`--address ${address}: expected a host name or an IP address, without a port`);
  if (isWildcard(address))
    throw badArgs(
      `--address ${address} is a wildcard address: expected the host at which the instance is reached`,
    );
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
  if (
    Object.keys(metadata).length > METADATA.pairs ||
    Object.values(metadata).some((value) => [...value].length > METADATA.length)
  )
    throw badArgs(
      `--meta: expected at most ${METADATA.pairs} names, with values of up to ${METADATA.length} characters`,
    );
  const put = { address, ...(port !== 0 && { port }), ...(flags.meta.length > 0 && { metadata }) };
  return { put, ttlSeconds: ttl };
}

export const serviceDeregister: Run<typeof SERVICE_FLAGS> = async (call) => {
  const name = namedInstance(call, 'deregister');
  await write(call, await call.connect(), name, (registry, options) =>
    registry.deregister(name, undefined, options),
  );
  call.io.out(`Instance ${name.id} of ${name.service} is deregistered\n`);
};

/** Sets an override that survives the instance's own writes. Clients then stop calling the instance. */
export const serviceDrain: Run<typeof DRAIN_FLAGS> = async (call) => {
  const name = namedInstance(call, 'drain');
  const { undo } = call.flags;
  await write<unknown>(call, await call.connect(), name, (registry, options) =>
    undo ? registry.undrain(name, options) : registry.patchOverride(name, { status: 'draining' }, options),
  );
  call.io.out(`Instance ${name.id} of ${name.service} is ${undo ? 'no longer drained' : 'draining'}\n`);
  if (undo) return;
  const path = `/v1/services/${name.service}/observers?ns=${name.ns}&wait=10s`;
  call.io.err(
    `musterctl cannot know whether all callers have seen that. Before you stop it, ask GET ${path}\n`,
  );
};

function namedInstance({ args, flags }: Call<typeof SERVICE_FLAGS>, verb: string): InstanceId {
  const [service, id] = args;
  if (!service || !id || args.length !== 2)
    throw badArgs(`service ${verb} command needs a service and an instance as its arguments`);
  const name = { ns: flags.namespace, service, id };
  if (!SERVICE.test(service) || !INSTANCE.test(id)) throw unknownInstance(name);
  return name;
}

const unknownInstance = ({ ns, service, id }: InstanceId) =>
  new Failure(`no instance ${id} of service ${service} in namespace ${ns}`);

/** Runs `change` with a registry on the remote cluster, and puts its own refusals into words. */
export async function write<T>(
  { signal }: Call<typeof SERVICE_FLAGS>,
  { api, options }: EtcdClient,
  name: InstanceId,
  change: (registry: Registry, options: CallOptions) => Promise<T>,
): Promise<T> {
  const log = { debug() {}, info() {}, warn() {} };
  const registry = new Registry({ api, clock: new NodeClock(), prng: new Prng(randomUUID()), log });
  try {
    return await change(registry, options(signal));
  } catch (error) {
    const { code, detail } = KvError.from(error);
    if (code === 'NOT_FOUND') throw unknownInstance(name);
    throw code === 'CONFLICT' && detail !== undefined ? new Failure(detail) : error;
  } finally {
    registry.close();
  }
}
