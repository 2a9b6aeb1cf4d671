import { randomBytes } from 'node:crypto';
import {
  checkValues,
  FieldError,
  idToHex,
  KvError,
  NAME_FIELDS,
  parseRegistration,
  REASON,
  REGISTRATION_FIELDS,
  type Registration,
  readVariables,
} from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import { type InstanceId, instanceKey, type Registry } from '@muster/registry';
import type { EtcdClient } from '../../client/connect.ts';
import { guard } from '../../client/mutex.ts';
import { openSession } from '../../client/session.ts';
import { readFieldFlags } from '../../flags/field-flags.ts';
import type { Flags } from '../../flags/flag.ts';
import type { Call, Run } from '../../parser/command.ts';
import { badArgs, errorText, Failure } from '../../process/failure.ts';
import { aborted, pause } from '../../process/pause.ts';
import type { DRAIN_FLAGS } from './definitions.ts';
import { requireLanes } from './routing.ts';
import { describeNamespace, readLaneNamespace, readNamespace, readServiceName } from './service.ts';
import { withRegistry } from './with-registry.ts';

/** The pause between attempts to restore a lost registration. */
const RETRY_MS = 1000;
/** How long a stopped command tries to announce its end. */
const LEAVE_MS = 1000;

/** Keeps an instance registered under its own lease until stopped, and registers again if the lease or the key is lost. */
export const serviceRegister: Run<Flags> = async (call) => {
  const { name, put, ttlSeconds } = readRegistration(call);
  const isInLane = name.ns !== readNamespace(call);
  if (isInLane) await requireLanes(call);
  const client = await call.connect();
  const shown = `Instance ${name.id} of ${name.service}${isInLane ? ` in ${describeNamespace(name.ns)}` : ''}`;
  let isKnown = false;
  const register = (lease?: { leaseId: string }) =>
    write(call, client, name, async (registry, options) => {
      const registered = await registry.register(name, { ...put, ...lease }, options);
      call.io.out(`${shown} is registered${isKnown ? ' again' : ''}\n`);
      const warning = !isKnown && (await registry.findWarning(put, options));
      if (warning) call.io.err(`Warning: ${warning}\n`);
      isKnown = true;
      return registered;
    });
  if (put.permanent) return void (await register());
  while (!call.signal.aborted) {
    try {
      const session = await openSession(client, ttlSeconds, call.signal);
      let isGone = false;
      try {
        const { header, createRevision } = await register({ leaseId: idToHex(session.lease) });
        void guard(client, session, { kv: { key: instanceKey(name), createRevision }, header });
        await aborted(session.ended);
        // Callers and events would take the end of the lease for a crash, unless the instance is draining.
        const leaving = { ...put, status: 'draining', leaseId: idToHex(session.lease) } as const;
        if (!session.lost)
          await write({ ...call, signal: AbortSignal.timeout(LEAVE_MS) }, client, name, (registry, options) =>
            registry.register(name, leaving, options, ({ kv }) => {
              if (kv?.lease !== session.lease) throw new KvError('CONFLICT');
            }),
          ).catch(() => {});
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

function readRegistration(call: Call): Registration & { readonly name: InstanceId } {
  const service = readServiceName(call.args, 'register');
  const given = readFieldFlags(REGISTRATION_FIELDS, call.flags);
  const variables = readVariables(REGISTRATION_FIELDS, call.io.env, given, call.globals.endpoints);
  const {
    namespace: _,
    lane: __,
    id = randomBytes(8).toString('hex'),
    ...fields
  } = { ...variables, ...given };
  if ((fields.url ?? fields.address) === undefined)
    throw new FieldError('url', 'a value, or else address and port');
  return { name: { ns: readLaneNamespace(call), service, id: id as string }, ...parseRegistration(fields) };
}

export const serviceDeregister: Run<Flags> = async (call) => {
  const name = readInstanceId(call, 'deregister');
  await write(call, await call.connect(), name, (registry, options) =>
    registry.deregister(name, undefined, options),
  );
  call.io.out(`Instance ${name.id} of ${name.service} is deregistered\n`);
};

/** Sets an override that survives the instance's own writes. Clients then stop calling the instance. */
export const serviceDrain: Run<typeof DRAIN_FLAGS> = async (call) => {
  const name = readInstanceId(call, 'drain');
  const { undo, reason } = call.flags;
  checkValues({ reason: REASON }, { reason });
  await write<unknown>(call, await call.connect(), name, (registry, options) =>
    undo
      ? registry.undrain(name, options, reason)
      : registry.patchOverride(name, { status: 'draining', ...(reason && { reason }) }, options),
  );
  call.io.out(`Instance ${name.id} of ${name.service} is ${undo ? 'no longer drained' : 'draining'}\n`);
  if (undo) return;
  const path = `/v1/services/${name.service}/observers?ns=${readNamespace(call)}&wait=10s`;
  call.io.err(
    `musterctl cannot know whether all callers have seen that. Before you stop it, ask GET ${path}\n`,
  );
};

function readInstanceId(call: Call, verb: string): InstanceId {
  const [service, id] = call.args;
  if (!service || !id || call.args.length !== 2)
    throw badArgs(`service ${verb} command needs a service and an instance as its arguments`);
  checkValues(NAME_FIELDS, { name: service, id });
  return { ns: readLaneNamespace(call), service, id };
}

/** Works like `withRegistry`, for a change of one instance. */
export function write<T>(
  call: Call,
  client: EtcdClient,
  { ns, service, id }: InstanceId,
  change: (registry: Registry, options: CallOptions) => Promise<T>,
): Promise<T> {
  return withRegistry(call, client, change).catch((error) => {
    const { code, message } = KvError.from(error);
    // An operator who has just read the events at a gateway is likely to try the same endpoint.
    if (message.startsWith('no connection to any of'))
      throw new Failure(
        `${message}: give --endpoints of a running member or of etcd, since gateways serve no gRPC`,
      );
    if (code !== 'NOT_FOUND') throw error;
    throw new Failure(`no instance ${id} of service ${service} in ${describeNamespace(ns)}`);
  });
}
