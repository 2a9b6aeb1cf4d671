import { pickByWeight } from '@muster/base';
import { idToHex, isServing, servicesPrefix, shownInstance } from '@muster/contract';
import { chained } from '@muster/etcd';
import { noProberWarning } from '@muster/registry';
import { prefixRange } from '../../client/key-range.ts';
import { watchMessages } from '../../client/watch-iterator.ts';
import type { Call, Run } from '../../parser/command.ts';
import type { GoValue } from '../../print/go-text.ts';
import { listView, rowText } from '../../print/printer.ts';
import { badArgs, Failure } from '../../process/failure.ts';
import type { SERVICE_FLAGS } from './definitions.ts';
import {
  decodeInstanceDocument,
  differences,
  type InstanceChange,
  type InstanceDocument,
  type Snapshot,
  toInstanceChange,
} from './documents.ts';

type ServiceCall = Call<typeof SERVICE_FLAGS>;

export async function read(call: ServiceCall, service: string): Promise<Snapshot> {
  const { namespace } = call.flags;
  const range = prefixRange(servicesPrefix(namespace, service));
  const { header, kvs } = await call.send((api, options) => api.range(range, options));
  return { header, instances: kvs.flatMap((kv) => decodeInstanceDocument(kv, namespace) ?? []) };
}

export const serviceList: Run<typeof SERVICE_FLAGS> = async (call) => {
  if (call.args.length > 0) throw badArgs('service list command accepts no arguments');
  const { instances } = await read(call, '');
  const names = [...new Set(instances.map((one) => one.service))];
  const hasChecks = instances.some((one) => one.check);
  const rows = names.map((name) => {
    const own = instances.filter((one) => one.service === name);
    const count = (status: string) => own.filter((one) => one.status === status).length;
    const critical = hasChecks && { critical: own.filter((one) => one.health === 'critical').length };
    return { name, instances: own.length, up: count('up'), draining: count('draining'), ...critical };
  });
  const cells = rows.map((row) => Object.values(row).map(String));
  const json = () => rows;
  const head = ['SERVICE', 'INSTANCES', 'UP', 'DRAINING', ...(hasChecks ? ['CRITICAL'] : [])];
  await call.printer.print(listView(head, cells, json));
  if (hasChecks) await warnWithoutProber(call);
};

/** Resolves with whether it has warned that no server runs the checks. */
export async function warnWithoutProber(call: ServiceCall): Promise<boolean> {
  const warning = await call.send(noProberWarning);
  if (warning) call.io.err(`Warning: ${warning}\n`);
  return warning !== undefined;
}

export const serviceShow: Run<typeof SERVICE_FLAGS> = async (call) => {
  const service = onlyService(call.args, 'show');
  const { instances } = await read(call, service);
  if (instances.length === 0) {
    throw new Failure(`no instances of service ${service} in namespace ${call.flags.namespace}`);
  }
  const hasChecks = instances.some((one) => one.check);
  const rows = instances.map((one) => toCells(one, hasChecks));
  const json = () => instances.map(toJson);
  await call.printer.print(listView(hasChecks ? [...COLUMNS, 'CHECK'] : COLUMNS, rows, json));
  if (hasChecks) await warnWithoutProber(call);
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
  await call.printer.print({ simple: () => [rowText([picked.address])], json: () => toJson(picked) });
};

function toCells(one: InstanceDocument, withCheck = one.check !== undefined): string[] {
  const status = one.override?.status === undefined ? one.status : `${one.status} (override)`;
  const lease = one.isPermanent ? 'permanent' : one.kv.lease === 0n ? 'none' : idToHex(one.kv.lease);
  return [
    one.id,
    one.address,
    status,
    one.health,
    one.zone,
    one.version,
    lease,
    ...(withCheck ? [one.verdict?.reason ?? ''] : []),
  ];
}

export function toJson(one: InstanceDocument): GoValue {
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
    permanent: one.isPermanent || undefined,
    check: one.check,
    verdict: one.verdict,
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
    const head = ['CHANGE', ...COLUMNS, ...(instances.some((one) => one.check) ? ['CHECK'] : [])];
    if (isFirst && call.printer.format === 'simple') call.io.out(`${head.join(', ')}\n`);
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
      const change = toInstanceChange(event, namespace);
      if (change) yield change;
    }
  }
}

async function print(call: ServiceCall, { change, instance }: InstanceChange): Promise<void> {
  const row = [change, ...toCells(instance)];
  await call.printer.print({
    simple: () => [rowText(row)],
    json: () => ({ change, instance: toJson(instance) }),
  });
}

export function onlyService(args: readonly string[], action: string): string {
  if (args.length !== 1 || !args[0])
    throw badArgs(`service ${action} command needs a service as its argument`);
  return args[0];
}
