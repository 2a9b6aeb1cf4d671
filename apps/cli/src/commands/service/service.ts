import { withBrackets } from '@muster/base';
import {
  type Instance,
  type InstanceFilter,
  isPrefixPattern,
  leaseIdFromHex,
  type Rules,
} from '@muster/contract';
import { getRules, listInstances } from '@muster/sdk/admin';
import { checkValues, isRunning, NAME_FIELDS, PATTERN_FIELDS, pickServing } from '@muster/services';
import { isRefusedWith, type RegistryClient } from '../../client/registry.ts';
import type { Flags } from '../../flags/flag.ts';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import type { GoValue } from '../../print/go-text.ts';
import { listView, rowText } from '../../print/printer.ts';
import { CommandFailure, errorText, onlyArg } from '../../process/failure.ts';
import { aborted } from '../../process/pause.ts';

import { openView, QUOTE_PREFIX, warnWithoutProber } from './list.ts';
import { describeNamespace, openRegistry, readFilter, readLane } from './scope.ts';

/** Reads the instances of a service, and fails if there are none. */
export async function requireInstances(
  call: VerbCall,
  registry: RegistryClient,
  { service, lane }: { readonly service: string; readonly lane?: string | undefined },
  filter: InstanceFilter = {},
): Promise<Instance[]> {
  const { instances } = (await registry.send(listInstances({ service, lane }, filter))).body;
  if (instances.length > 0) return instances;
  const passing = Object.keys(filter).length > 0 ? ' pass the filters' : '';
  throw new CommandFailure(
    `no instances of service ${service} in ${describeNamespace(call, lane)}${passing}`,
  );
}

/** A gateway in front of etcd may lack the permission to read the rules. */
export async function readRules(call: VerbCall, registry: RegistryClient, service: string): Promise<Rules> {
  try {
    return (await registry.send(getRules({ service }))).body;
  } catch (error) {
    if (!isRefusedWith(error, 'PERMISSION_DENIED')) throw error;
    call.io.err(`Warning: traffic rules are ignored, since they cannot be read: ${errorText(error)}\n`);
    return { routes: [] };
  }
}

export const serviceShow: RunVerb<Flags> = async (call) => {
  const service = readServiceName(call.args, 'show');
  const filter = readFilter(call);
  const lane = readLane(call);
  const registry = await openRegistry(call);
  const instances = await requireInstances(call, registry, { service, lane }, filter);
  const hasChecks = instances.some((instance) => instance.check);
  const hasOrigins = instances.some((instance) => instance.origin);
  const hasReasons = instances.some((instance) => instance.healthReason);
  const rows = instances.map((instance) => [
    ...toCells(instance, hasChecks),
    ...(hasOrigins ? [instance.origin ?? ''] : []),
    ...(hasReasons ? [instance.healthReason ?? ''] : []),
  ]);
  const head = [...COLUMNS, ...(hasChecks ? ['CHECK'] : []), ...(hasOrigins ? ['ORIGIN'] : [])];
  if (hasReasons) head.push('REASON');
  const json = () => instances.map(toJson);
  await call.printer.print(listView(head, rows, json));
  if (hasChecks) await warnWithoutProber(call, registry);
};

const COLUMNS = ['INSTANCE', 'ADDRESS', 'STATUS', 'HEALTH', 'ZONE', 'VERSION', 'LEASE'];

export const servicePick: RunVerb<Flags> = async (call) => {
  const service = readServiceName(call.args, 'pick');
  const filter = readFilter(call);
  const registry = await openRegistry(call);
  const { instances } = (await registry.send(listInstances({ service }, filter))).body;
  const picked = pickServing(
    instances,
    filter,
    await readRules(call, registry, service),
    Math.random(),
    Date.now(),
  );
  if (!picked)
    throw new CommandFailure(
      `no instance of ${service} is up, not critical, has a URL or an address with a port, and passes the filters`,
    );
  await call.printer.print({ simple: () => [rowText([formatLocation(picked)])], json: () => toJson(picked) });
};

/** Returns the URL as registered, or else the address and the port. The registry shows those two as a URL with `http://`. */
function formatLocation({ url, address = '', port }: Instance): string {
  const hostAndPort = `${withBrackets(address)}:${port}`;
  return url === `http://${hostAndPort}` ? hostAndPort : (url ?? address);
}

const formatStatus = (instance: Instance) => (instance.malformed ? 'malformed' : instance.status);

function toCells(instance: Instance, withCheck = instance.check !== undefined): string[] {
  const ownStatus = isRunning(instance) ? 'up (running)' : formatStatus(instance);
  const status = instance.override?.status === undefined ? ownStatus : `${instance.status} (override)`;
  const lease = instance.permanent ? 'permanent' : (instance.leaseId ?? 'none');
  const cells = [
    instance.id,
    formatLocation(instance),
    status,
    instance.health,
    instance.zone ?? '',
    instance.version ?? '',
    lease,
  ];
  return withCheck ? [...cells, instance.verdict?.reason ?? ''] : cells;
}

export function toJson(instance: Instance): GoValue {
  const { service, id, health, zone = '', version = '', override } = instance;
  return {
    service,
    id,
    address: formatLocation(instance),
    status: formatStatus(instance),
    health,
    health_reason: instance.healthReason,
    zone,
    version,
    lane: instance.lane,
    origin: instance.origin,
    cluster: instance.cluster,
    override: override as GoValue | undefined,
    permanent: instance.permanent,
    check: instance.check,
    verdict: instance.verdict,
    lease: leaseIdFromHex(instance.leaseId ?? '0'),
    create_revision: instance.createRevision,
    mod_revision: instance.modRevision,
  };
}

/** Prints the current instances as `added`, then each change. After an outage, the SDK's view reports the difference. */
export const serviceWatch: RunVerb<Flags> = async (call) => {
  const name = onlyArg(call.args, `service watch command needs one argument: ${QUOTE_PREFIX}`);
  checkValues(PATTERN_FIELDS, { name });
  const filter = readFilter(call);
  const registry = await openRegistry(call);
  const view = await openView(registry, name, filter);
  const namesServices = isPrefixPattern(name);
  const print = (change: string, instance: Instance) =>
    void call.printer.print({
      simple: () => [rowText([change, ...(namesServices ? [instance.service] : []), ...toCells(instance)])],
      json: () => ({ change, instance: toJson(instance) }),
    });
  const head = [
    'CHANGE',
    ...(namesServices ? ['SERVICE'] : []),
    ...COLUMNS,
    ...(view.all.some(({ check }) => check) ? ['CHECK'] : []),
  ];
  if (call.printer.format === 'simple') call.io.out(rowText(head));
  for (const instance of view.all) print('added', instance);
  view.on('change', ({ added, changed, removed }) => {
    for (const { instance } of removed) print('removed', instance);
    for (const { after } of changed) print('changed', after);
    for (const instance of added) print('added', instance);
  });
  await aborted(call.signal);
};

export function readServiceName(args: readonly string[], action: string, group = 'service'): string {
  const name = onlyArg(args, `${group} ${action} command needs a service as its argument`);
  checkValues(NAME_FIELDS, { name });
  return name;
}
