import { pickServing } from '@muster/calls/rules';
import {
  checkValues,
  DEFAULT_NAMESPACE,
  INSTANCE_FILTERS,
  type InstanceFilter,
  NAME_FIELDS,
  type RouteRule,
  type Rules,
  readVariables,
  servicesPrefix,
  toLaneNamespace,
} from '@muster/contract';
import { chained } from '@muster/etcd';
import type { Event } from '@muster/kv';
import { decodeRules, instanceMatcher, noProberWarning, toRulesKey } from '@muster/registry';
import { prefixRange } from '../../client/key-range.ts';
import { RestFailure } from '../../client/rest.ts';
import { watchMessages } from '../../client/watch-iterator.ts';
import { readFieldFlags } from '../../flags/field-flags.ts';
import type { Flags } from '../../flags/flag.ts';
import { LANE_FIELD, resolveLane } from '../../flags/lane.ts';
import type { Call, Run } from '../../parser/command.ts';
import type { GoValue } from '../../print/go-text.ts';
import { listView, rowText } from '../../print/printer.ts';
import { badArgs, Failure, onlyArg } from '../../process/failure.ts';
import { decodeInstanceDocument, type InstanceDocument } from './documents.ts';

/** Returns the namespace that the flag or else the variable names. */
export function readNamespace({ flags, io }: Call): string {
  const fields = { namespace: NAME_FIELDS.namespace };
  const given = readFieldFlags(fields, flags);
  return (given.namespace ?? readVariables(fields, io.env, given).namespace ?? DEFAULT_NAMESPACE) as string;
}

/** Returns the namespace of the instances' keys, for a command that takes `--lane`. */
export function readLaneNamespace(call: Call): string {
  const fields = { lane: LANE_FIELD };
  const given = readFieldFlags(fields, call.flags);
  const { lane } = { ...readVariables(fields, call.io.env, given), ...given };
  return toLaneNamespace(readNamespace(call), resolveLane(lane as string | undefined));
}

export const describeNamespace = (namespace: string): string =>
  namespace.replace(/^(?:~(.+?)\.)?/, (_, lane) => `${lane ? `lane ${lane} of ` : ''}namespace `);

const readFilter = (call: Call): InstanceFilter => readFieldFlags(INSTANCE_FILTERS, call.flags);

/** Reads the instances of a service, or of all if `service` is empty. */
export async function read(
  call: Call,
  service: string,
  filter: InstanceFilter = {},
  namespace = readNamespace(call),
) {
  const range = prefixRange(servicesPrefix(namespace, service));
  const { header, kvs } = await call.send((api, options) => api.range(range, options));
  const instances = kvs.flatMap((kv) => decodeInstanceDocument(kv, namespace) ?? []);
  return { header, instances: instances.filter(instanceMatcher(filter)) };
}

/** Works like `read`, but fails if there are no instances. */
export async function readSome(
  call: Call,
  service: string,
  filter: InstanceFilter = {},
  namespace = readNamespace(call),
): Promise<InstanceDocument[]> {
  const { instances } = await read(call, service, filter, namespace);
  if (instances.length > 0) return instances;
  const passing = Object.keys(filter).length > 0 ? ' pass the filters' : '';
  throw new Failure(`no instances of service ${service} in ${describeNamespace(namespace)}${passing}`);
}

/** Reads a service's rules from their key. A user who may read only the service gets them from a server's REST API. */
export async function readRoutes(call: Call, service: string): Promise<readonly RouteRule[]> {
  const ns = readNamespace(call);
  const key = toRulesKey({ ns, service });
  const read = await call.send((api, options) =>
    api
      .range({ key }, options)
      .catch((error) => (error.code === 'PERMISSION_DENIED' ? undefined : Promise.reject(error))),
  );
  if (read) return (read.kvs[0] && decodeRules(read.kvs[0].value)?.routes) ?? [];
  try {
    const request = { path: `/v1/services/${service}/rules`, query: { ns } };
    return (await (await call.connectRest()).send<Rules>(request, call.signal)).routes;
  } catch (error) {
    if (!(error instanceof RestFailure)) throw error;
    call.io.err(`Warning: traffic rules are ignored, since they cannot be read: ${error.message}\n`);
    return [];
  }
}

export const serviceList: Run<Flags> = async (call) => {
  if (call.args.length > 0) throw badArgs('service list command accepts no arguments');
  const { instances } = await read(call, '', readFilter(call));
  const names = [...new Set(instances.map((one) => one.service))];
  const hasChecks = instances.some((one) => one.check);
  const hasRemote = instances.some((one) => one.cluster);
  const rows = names.map((name) => {
    const all = instances.filter((one) => one.service === name);
    const own = all.filter((one) => !one.cluster);
    const remote = hasRemote && { remote: all.length - own.length };
    const count = (status: string) => own.filter((one) => one.status === status).length;
    const critical = hasChecks && { critical: own.filter((one) => one.health === 'critical').length };
    return {
      name,
      instances: own.length,
      up: count('up'),
      draining: count('draining'),
      ...critical,
      ...remote,
    };
  });
  const cells = rows.map((row) => Object.values(row).map(String));
  const json = () => rows;
  const head = ['SERVICE', 'INSTANCES', 'UP', 'DRAINING', ...(hasChecks ? ['CRITICAL'] : [])];
  if (hasRemote) head.push('REMOTE');
  await call.printer.print(listView(head, cells, json));
  if (hasChecks) await warnWithoutProber(call);
};

/** Resolves with whether it has warned that no server runs the checks. */
export async function warnWithoutProber(call: Call): Promise<boolean> {
  const warning = await call.send(noProberWarning);
  if (warning) call.io.err(`Warning: ${warning}\n`);
  return warning !== undefined;
}

export const serviceShow: Run<Flags> = async (call) => {
  const instances = await readSome(
    call,
    readServiceName(call.args, 'show'),
    readFilter(call),
    readLaneNamespace(call),
  );
  const hasChecks = instances.some((one) => one.check);
  const hasOrigins = instances.some((one) => one.origin);
  const rows = instances.map((one) => [
    ...toCells(one, hasChecks),
    ...(hasOrigins ? [one.origin ?? ''] : []),
  ]);
  const head = [...COLUMNS, ...(hasChecks ? ['CHECK'] : []), ...(hasOrigins ? ['ORIGIN'] : [])];
  const json = () => instances.map(toJson);
  await call.printer.print(listView(head, rows, json));
  if (hasChecks) await warnWithoutProber(call);
};

const COLUMNS = ['INSTANCE', 'ADDRESS', 'STATUS', 'HEALTH', 'ZONE', 'VERSION', 'LEASE'];

export const servicePick: Run<Flags> = async (call) => {
  const service = readServiceName(call.args, 'pick');
  const filter = readFilter(call);
  const { instances } = await read(call, service, filter);
  const picked = pickServing(instances, filter, await readRoutes(call, service), Math.random());
  if (!picked)
    throw new Failure(
      `no instance of ${service} is up, not critical, has a URL or an address with a port, and passes the filters`,
    );
  await call.printer.print({ simple: () => [rowText([picked.location])], json: () => toJson(picked) });
};

const formatStatus = (one: InstanceDocument) => (one.malformed ? 'malformed' : one.status);

function toCells(one: InstanceDocument, withCheck = one.check !== undefined): string[] {
  const status = one.override?.status === undefined ? formatStatus(one) : `${one.status} (override)`;
  const lease = one.permanent ? 'permanent' : (one.leaseId ?? 'none');
  const cells = [one.id, one.location, status, one.health, one.zone ?? '', one.version ?? '', lease];
  return withCheck ? [...cells, one.verdict?.reason ?? ''] : cells;
}

export function toJson(one: InstanceDocument): GoValue {
  const { service, id, health, zone = '', version = '', override, kv } = one;
  return {
    service,
    id,
    address: one.location,
    status: formatStatus(one),
    health,
    zone,
    version,
    lane: one.lane,
    origin: one.origin,
    cluster: one.cluster,
    override: override as GoValue | undefined,
    permanent: one.permanent,
    check: one.check,
    verdict: one.verdict,
    lease: kv.lease,
    create_revision: kv.createRevision,
    mod_revision: kv.modRevision,
  };
}

/** Prints the current instances as `added`, then each change. If a compaction overtakes it, it prints the difference. */
export const serviceWatch: Run<Flags> = async (call) => {
  const service = readServiceName(call.args, 'watch');
  const [namespace, filter] = [readNamespace(call), readFilter(call)];
  const matches = instanceMatcher(filter);
  const known = new Map<string, InstanceDocument>();
  /** Prints how an instance has changed, if it has. Without `after`, it is gone or no longer passes the filters. */
  const tell = async (id: string, after?: InstanceDocument): Promise<void> => {
    const before = known.get(id);
    const instance = after ?? before;
    if (!instance || before?.kv.modRevision === after?.kv.modRevision) return;
    if (after) known.set(id, after);
    else known.delete(id);
    const change = !after ? 'removed' : before ? 'changed' : 'added';
    const row = [change, ...toCells(instance)];
    await call.printer.print({
      simple: () => [rowText(row)],
      json: () => ({ change, instance: toJson(instance) }),
    });
  };
  for (let isFirst = true; !call.signal.aborted; isFirst = false) {
    const { header, instances } = await read(call, service, filter);
    const head = ['CHANGE', ...COLUMNS, ...(instances.some((one) => one.check) ? ['CHECK'] : [])];
    if (isFirst && call.printer.format === 'simple') call.io.out(`${head.join(', ')}\n`);
    const present = new Set(instances.map(({ id }) => id));
    for (const id of known.keys()) if (!present.has(id)) await tell(id);
    for (const instance of instances) await tell(instance.id, instance);
    const events = watchEventsAfter(call, servicesPrefix(namespace, service), header.revision ?? 0);
    for await (const { type, kv } of events) {
      const instance = decodeInstanceDocument(kv, namespace);
      if (instance) await tell(instance.id, type === 'put' && matches(instance) ? instance : undefined);
    }
  }
};

/** Ends when the command is stopped or the history is compacted. */
async function* watchEventsAfter(call: Call, prefix: string, revision: number): AsyncGenerator<Event> {
  const { api } = await call.connect();
  const request = { ...prefixRange(prefix), startRevision: revision + 1 };
  for await (const message of watchMessages(api, request, call.signal, { requireLeader: 'lasting' })) {
    if (message.type === 'canceled' && message.compactRevision === 0)
      throw new Failure(`watch was canceled (${message.reason})`);
    if (message.type === 'events') yield* chained(message.batch.events);
  }
}

export function readServiceName(args: readonly string[], action: string): string {
  const name = onlyArg(args, `service ${action} command needs a service as its argument`);
  checkValues(NAME_FIELDS, { name });
  return name;
}
