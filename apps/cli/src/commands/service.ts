import { pickByWeight } from '@muster/base';
import {
  decodeStored,
  etcdEndpoint,
  ifLease,
  ifModRevision,
  isServing,
  servicesPrefix,
  shownInstance,
} from '@muster/contract';
import { chained } from '@muster/etcd';
import type { RequestOp } from '@muster/kv';
import { watchMessages } from '../events.ts';
import { badArgs, Failure } from '../failure.ts';
import type { Call, Run } from '../line/command.ts';
import type { GoValue } from '../print/go-text.ts';
import { leaseText } from '../print/lease-views.ts';
import { rowText } from '../print/printer.ts';
import { bytesOf, prefixRange } from '../range.ts';
import type { DRAIN_FLAGS, SERVICE_FLAGS } from '../tree/service.ts';
import {
  changeOf,
  differences,
  documentIn,
  type InstanceChange,
  type InstanceDocument,
  instanceKey,
  instanceOf,
  overrideKey,
  type Snapshot,
} from './service-documents.ts';

type ServiceCall = Call<typeof SERVICE_FLAGS>;

export async function read(call: ServiceCall, service: string): Promise<Snapshot> {
  const { namespace } = call.flags;
  const { api, options } = await call.connect();
  const range = prefixRange(servicesPrefix(namespace, service));
  const { header, kvs } = await api.range(range, options(call.signal));
  return { header, instances: kvs.flatMap((kv) => instanceOf(kv, namespace) ?? []) };
}

export const serviceList: Run<typeof SERVICE_FLAGS> = async (call) => {
  if (call.args.length > 0) throw badArgs('service list command accepts no arguments');
  const { instances } = await read(call, '');
  const names = [...new Set(instances.map((one) => one.service))];
  const rows = names.map((name) => {
    const own = instances.filter((one) => one.service === name);
    const count = (status: string) => own.filter((one) => one.status === status).length;
    return { name, instances: own.length, up: count('up'), draining: count('draining') };
  });
  const cells = rows.map((row) => Object.values(row).map(String));
  await call.printer.print({
    named: true,
    simple: () => cells.map(rowText),
    json: () => rows,
    table: () => ({ head: ['SERVICE', 'INSTANCES', 'UP', 'DRAINING'], rows: cells }),
  });
};

export const serviceShow: Run<typeof SERVICE_FLAGS> = async (call) => {
  const service = onlyService(call.args, 'show');
  const { instances } = await read(call, service);
  if (instances.length === 0) {
    throw new Failure(`no instances of service ${service} in namespace ${call.flags.namespace}`);
  }
  const rows = instances.map(cellsOf);
  await call.printer.print({
    named: true,
    simple: () => rows.map(rowText),
    json: () => instances.map(jsonOf),
    table: () => ({ head: COLUMNS, rows }),
  });
};

const COLUMNS = ['INSTANCE', 'ADDRESS', 'STATUS', 'HEALTH', 'ZONE', 'VERSION', 'LEASE'];

/** Picks as the REST API does: by weight, among the instances that get calls. */
export const servicePick: Run<typeof SERVICE_FLAGS> = async (call) => {
  const service = onlyService(call.args, 'pick');
  const candidates = (await read(call, service)).instances.filter((one) =>
    isServing(shownInstance(one, one.kv)),
  );
  const picked = pickByWeight(candidates, Math.random());
  if (!picked) {
    throw new Failure(
      `no instance of ${service} is up, not critical and has a URL or an address with a port`,
    );
  }
  await call.printer.print({ simple: () => [rowText([picked.address])], json: () => jsonOf(picked) });
};

function cellsOf(one: InstanceDocument): string[] {
  const status = one.override?.status === undefined ? one.status : `${one.status} (override)`;
  const lease = one.kv.lease === 0n ? 'none' : leaseText(one.kv.lease);
  return [one.id, one.address, status, one.health, one.zone, one.version, lease];
}

export function jsonOf(one: InstanceDocument): GoValue {
  const { service, id, address, status, health, zone, version, override, kv } = one;
  return {
    service,
    id,
    address,
    status,
    health,
    zone,
    version,
    override: override as GoValue | undefined,
    lease: kv.lease,
    create_revision: kv.createRevision,
    mod_revision: kv.modRevision,
  };
}

/** Prints the current instances as `added`, then each change. If a compaction overtakes it, it prints the difference. */
export const serviceWatch: Run<typeof SERVICE_FLAGS> = async (call) => {
  const service = onlyService(call.args, 'watch');
  const known = new Map<string, InstanceDocument>();
  const tell = async ({ change, instance }: InstanceChange): Promise<void> => {
    const before = known.get(instance.id);
    if (change === 'removed') known.delete(instance.id);
    else known.set(instance.id, instance);
    await print(call, { change, instance: change === 'removed' ? (before ?? instance) : instance });
  };
  for (let isFirst = true; !call.signal.aborted; isFirst = false) {
    const { header, instances } = await read(call, service);
    if (isFirst && call.printer.format === 'simple') call.io.out(`${['CHANGE', ...COLUMNS].join(', ')}\n`);
    for (const change of differences(known, instances)) await tell(change);
    for await (const change of changesAfter(call, service, header.revision ?? 0)) await tell(change);
  }
};

/** Ends when the command is stopped or the history is compacted. */
async function* changesAfter(
  call: ServiceCall,
  service: string,
  revision: number,
): AsyncGenerator<InstanceChange> {
  const { namespace } = call.flags;
  const { api } = await call.connect();
  const request = {
    ...prefixRange(servicesPrefix(namespace, service)),
    startRevision: revision + 1,
    prevKv: true,
  };
  for await (const message of watchMessages(api, request, call.signal, { requireLeader: 'lasting' })) {
    if (message.type === 'canceled' && message.compactRevision === 0)
      throw new Failure(`watch was canceled (${message.reason})`);
    if (message.type !== 'events') continue;
    for (const event of chained(message.batch.events)) {
      const change = changeOf(event, namespace);
      if (change) yield change;
    }
  }
}

async function print(call: ServiceCall, { change, instance }: InstanceChange): Promise<void> {
  const row = [change, ...cellsOf(instance)];
  await call.printer.print({
    simple: () => [rowText(row)],
    json: () => ({ change, instance: jsonOf(instance) }),
  });
}

/** Tries again when the instance changed between reading and writing; heartbeats do that all the time. */
const DRAIN_TRIES = 10;

/** Sets an override that survives the instance's own writes. Clients then stop calling the instance. */
export const serviceDrain: Run<typeof DRAIN_FLAGS> = async (call) => {
  const [service, id] = call.args;
  if (!service || !id || call.args.length !== 2) {
    throw badArgs('service drain command needs a service and an instance as its arguments');
  }
  const { namespace, undo } = call.flags;
  const { api, options } = await call.connect();
  const key = instanceKey(namespace, service, id);
  for (let attempt = 0; attempt < DRAIN_TRIES; attempt++) {
    const { kvs } = await api.range({ key }, options(call.signal));
    const [kv] = kvs;
    if (!kv && undo && (await undrainAbsent(call, key))) {
      return call.io.out(`Instance ${id} of ${service} is no longer drained\n`);
    }
    const before = kv && instanceOf(kv, namespace);
    if (!kv || !before)
      throw new Failure(`no instance ${id} of service ${service} in namespace ${namespace}`);
    if (!before.stored)
      throw new Failure(`the value of instance ${id} of service ${service} is not a JSON object`);
    const [kept] = (await api.range({ key: overrideKey(key) }, options(call.signal))).kvs;
    const { own, override } = drained(before.stored, kept && documentIn(kept.value), undo);
    const value = bytesOf(documentOf(own, override));
    const { succeeded } = await api.txn(
      {
        compare: [ifModRevision(key, kv.modRevision), ifModRevision(overrideKey(key), kept?.modRevision)],
        success: [
          { type: 'put', put: { key, value, ignoreLease: true } },
          ...forGo(id, value, kv.lease),
          // A second copy without a lease lets the override apply again when the instance registers anew.
          keptOverride(key, override),
        ],
        failure: [],
      },
      options(call.signal),
    );
    if (!succeeded) continue;
    call.io.out(
      undo
        ? `Instance ${id} of ${service} is no longer drained\n`
        : `Instance ${id} of ${service} is draining\n`,
    );
    return;
  }
  throw new Failure(`instance ${id} of service ${service} changes too often: tried ${DRAIN_TRIES} times`);
};

/**
 * Updates the instance's key for Go's etcd resolver, if it has one. The document's author could name any key, to abuse
 * the operator's permissions. So only a key under the instance's lease is changed, and none is created.
 */
export function forGo(id: string, document: Uint8Array, lease: bigint): readonly RequestOp[] {
  const stored = decodeStored(document);
  const endpoint = stored && etcdEndpoint(id, stored);
  if (!endpoint || lease === 0n) return [];
  const key = bytesOf(endpoint.key);
  const change: RequestOp =
    endpoint.value === undefined
      ? { type: 'deleteRange', deleteRange: { key } }
      : { type: 'put', put: { key, value: bytesOf(endpoint.value), lease } };
  return [{ type: 'txn', txn: { compare: [ifLease(key, lease)], success: [change], failure: [] } }];
}

/** Removes the status override of an instance that is not registered. Returns whether it did. */
async function undrainAbsent(call: Call<typeof DRAIN_FLAGS>, instance: Uint8Array): Promise<boolean> {
  const { api, options } = await call.connect();
  const key = overrideKey(instance);
  const [kv] = (await api.range({ key }, options(call.signal))).kvs;
  const override = kv && documentIn(kv.value);
  if (override?.status === undefined) return false;
  const { status: _, ...others } = override;
  const { succeeded } = await api.txn(
    {
      compare: [ifModRevision(key, kv?.modRevision)],
      success: [keptOverride(instance, others)],
      failure: [],
    },
    options(call.signal),
  );
  return succeeded;
}

type Document = Readonly<Record<string, unknown>>;

/** `kept` comes from the override's own key. It wins over the copy in the document, which the owner may have rewritten. */
function drained(
  stored: Document,
  kept: Document | undefined,
  undo: boolean,
): { readonly own: Document; readonly override: Document } {
  const { override: _copy, ...own } = stored;
  const { status: _, ...others } = kept ?? {};
  return { own, override: undo ? others : { ...others, status: 'draining' } };
}

function documentOf(own: Document, override: Document): string {
  return JSON.stringify(isEmpty(override) ? own : { ...own, override });
}

function keptOverride(instance: Uint8Array, override: Document): RequestOp {
  const key = overrideKey(instance);
  if (isEmpty(override)) return { type: 'deleteRange', deleteRange: { key } };
  return { type: 'put', put: { key, value: bytesOf(JSON.stringify(override)) } };
}

const isEmpty = (document: Document): boolean => Object.keys(document).length === 0;

export function onlyService(args: readonly string[], action: string): string {
  if (args.length !== 1 || !args[0])
    throw badArgs(`service ${action} command needs a service as its argument`);
  return args[0];
}
