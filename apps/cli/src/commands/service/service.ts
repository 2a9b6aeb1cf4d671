import { withBrackets } from '@muster/base';
import {
  DEFAULT_NAMESPACE,
  type Instance,
  type InstanceFilter,
  isPrefixPattern,
  leaseIdFromHex,
  parsePrefix,
  type Rules,
} from '@muster/contract';
import { type ApiRequest, getRules, listInstances, listServices } from '@muster/sdk/admin';
import {
  checkValues,
  INSTANCE_FILTERS,
  isRunning,
  NAME_FIELDS,
  NO_PROBER_WARNING,
  PATTERN_FIELDS,
  PROBER_ELECTION,
  pickServing,
  readVariables,
} from '@muster/services';
import { isRefusedWith, type RegistryClient } from '../../client/registry.ts';
import { readFieldFlags } from '../../flags/field-flags.ts';
import type { Flags } from '../../flags/flag.ts';
import { LANE_FIELD, resolveLane } from '../../flags/lane.ts';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import type { GoValue } from '../../print/go-text.ts';
import { listView, type PrintView, rowText } from '../../print/printer.ts';
import { badArgs, CommandFailure, errorText, onlyArg } from '../../process/failure.ts';
import { aborted } from '../../process/pause.ts';

/** Returns the namespace that the flag or else the variable names. */
export function readNamespace({ flags, io }: VerbCall): string {
  const fields = { namespace: NAME_FIELDS.namespace };
  const given = readFieldFlags(fields, flags);
  return (given.namespace ?? readVariables(fields, io.env, given).namespace ?? DEFAULT_NAMESPACE) as string;
}

export const openRegistry = (call: VerbCall): Promise<RegistryClient> =>
  call.connectRegistry(readNamespace(call));

/** Returns the lane that the flag or else the variable names, for a command that takes `--lane`. */
export function readLane(call: VerbCall): string | undefined {
  const fields = { lane: LANE_FIELD };
  const given = readFieldFlags(fields, call.flags);
  const { lane } = { ...readVariables(fields, call.io.env, given), ...given };
  return resolveLane(lane as string | undefined);
}

export const describeNamespace = (call: VerbCall, lane?: string): string =>
  `${lane ? `lane ${lane} of ` : ''}namespace ${readNamespace(call)}`;

const readFilter = (call: VerbCall): InstanceFilter => readFieldFlags(INSTANCE_FILTERS, call.flags);

/** Reads the instances of the services of a pattern. They come from a view's snapshot, which may be of any size. */
export async function readAllInstances(
  registry: RegistryClient,
  pattern = '*',
  filter: InstanceFilter = {},
): Promise<readonly Instance[]> {
  const view = await openView(registry, pattern, filter);
  await view.close();
  return view.all;
}

async function openView(registry: RegistryClient, pattern: string, filter: InstanceFilter) {
  const prefix = parsePrefix(pattern);
  const check: ApiRequest =
    prefix === undefined
      ? listInstances({ service: pattern }, filter)
      : listServices({ prefix: prefix || undefined });
  // A view would wait where this request fails with a reason, such as at etcd.
  await registry.send(check);
  return registry.limit((signal) => registry.client.services.discover(pattern, { ...filter, signal }));
}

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

/** A shell replaces a bare star with the names of files. */
const QUOTE_PREFIX = "a service, or a prefix in quotes, such as 'payments-*'";

export const serviceList: RunVerb<Flags> = async (call) => {
  if (call.args.length > 1) throw badArgs(`service list command accepts one argument: ${QUOTE_PREFIX}`);
  const [name = '*'] = call.args;
  checkValues(PATTERN_FIELDS, { name });
  const filter = readFilter(call);
  const registry = await openRegistry(call);
  const instances = await readAllInstances(registry, name, filter);
  await call.printer.print(tabulateServices(instances));
  if (instances.some((instance) => instance.check)) await warnWithoutProber(call, registry);
};

/** Counts the instances of each service. A column is left out while no instance needs it. */
export function tabulateServices(instances: readonly Instance[]): PrintView {
  const hasCritical = instances.some((instance) => instance.check || instance.health === 'critical');
  const hasDown = instances.some((instance) => instance.status === 'down');
  const hasRemote = instances.some((instance) => instance.cluster);
  const rows = [...Map.groupBy(instances, (instance) => instance.service)].map(([name, all]) => {
    const own = all.filter((instance) => !instance.cluster);
    const remote = hasRemote && { remote: all.length - own.length };
    const count = (status: string) => own.filter((instance) => instance.status === status).length;
    const critical = hasCritical && {
      critical: own.filter((instance) => instance.health === 'critical').length,
    };
    return {
      name,
      instances: own.length,
      up: count('up'),
      draining: count('draining'),
      ...critical,
      ...remote,
      ...(hasDown && { down: count('down') }),
    };
  });
  const cells = rows.map((row) => Object.values(row).map(String));
  const json = () => rows;
  const head = ['SERVICE', 'INSTANCES', 'UP', 'DRAINING', ...(hasCritical ? ['CRITICAL'] : [])];
  if (hasRemote) head.push('REMOTE');
  if (hasDown) head.push('DOWN');
  return listView(head, cells, json);
}

/** Warns if no server runs the checks. It says nothing to a user who may not read their election. */
async function warnWithoutProber({ io, signal }: VerbCall, { client }: RegistryClient): Promise<void> {
  const listing = client.kv.list({ prefix: `${PROBER_ELECTION}/` }, { keysOnly: true, signal });
  const candidates = await listing.then(undefined, () => undefined);
  if (candidates?.items.length === 0) io.err(`Warning: ${NO_PROBER_WARNING}\n`);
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
