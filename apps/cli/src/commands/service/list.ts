import { type Instance, type InstanceFilter, parsePrefix, type ServiceSummary } from '@muster/contract';
import { type ApiRequest, listInstances, listServices } from '@muster/sdk/admin';
import { checkValues, NO_PROBER_WARNING, PATTERN_FIELDS, PROBER_ELECTION } from '@muster/services';
import type { RegistryClient } from '../../client/registry.ts';
import type { Flags } from '../../flags/flag.ts';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import { listView, type PrintView } from '../../print/printer.ts';
import { badArgs } from '../../process/failure.ts';

import { openRegistry, readFilter } from './scope.ts';

/** What the list shows of a service. */
type Counts = Pick<ServiceSummary, 'name' | 'instances' | 'status' | 'health' | 'checked'> & {
  readonly remote?: { readonly instances: number };
};

/** A shell replaces a bare star with the names of files. */
export const QUOTE_PREFIX = "a service, or a prefix in quotes, such as 'payments-*'";

export const serviceList: RunVerb<Flags> = async (call) => {
  if (call.args.length > 1) throw badArgs(`service list command accepts one argument: ${QUOTE_PREFIX}`);
  const [name = '*'] = call.args;
  checkValues(PATTERN_FIELDS, { name });
  const filter = readFilter(call);
  const registry = await openRegistry(call);
  const services = await readCounts(registry, name, filter);
  await call.printer.print(tabulateServices(services));
  if (services.some(({ checked }) => checked)) await warnWithoutProber(call, registry);
};

/** The registry has the counts of a prefix's services. Under a filter, the instances must be read. */
async function readCounts(
  registry: RegistryClient,
  pattern: string,
  filter: InstanceFilter,
): Promise<readonly Counts[]> {
  const prefix = parsePrefix(pattern);
  if (prefix === undefined || Object.keys(filter).length > 0)
    return countInstances(await readAllInstances(registry, pattern, filter));
  return (await registry.send(listServices({ prefix: prefix || undefined }))).body.services;
}

/** Counts the instances of each service, as the registry does. */
export function countInstances(instances: readonly Instance[]): Counts[] {
  return [...Map.groupBy(instances, (instance) => instance.service)].map(([name, all]) => {
    const own = all.filter((instance) => !instance.cluster);
    const count = (status: string) => own.filter((instance) => instance.status === status).length;
    return {
      name,
      instances: own.length,
      status: { up: count('up'), draining: count('draining'), down: count('down') },
      health: { critical: own.filter((instance) => instance.health === 'critical').length },
      checked: own.filter((instance) => instance.check).length,
      remote: { instances: all.length - own.length },
    };
  });
}

/** A value that is no instance's document is shown as an instance that is down. */
const countDown = ({ down = 0, malformed = 0 }: Counts['status']): number => down + malformed;

/** A column is left out while no instance needs it. */
export function tabulateServices(services: readonly Counts[]): PrintView {
  const hasCritical = services.some(({ checked, health }) => checked || health.critical);
  const hasDown = services.some(({ status }) => countDown(status));
  const hasRemote = services.some(({ remote }) => remote?.instances);
  const rows = services.map(({ name, instances, status, health, remote }) => ({
    name,
    instances,
    up: status.up ?? 0,
    draining: status.draining ?? 0,
    ...(hasCritical && { critical: health.critical ?? 0 }),
    ...(hasRemote && { remote: remote?.instances ?? 0 }),
    ...(hasDown && { down: countDown(status) }),
  }));
  const cells = rows.map((row) => Object.values(row).map(String));
  const head = ['SERVICE', 'INSTANCES', 'UP', 'DRAINING', ...(hasCritical ? ['CRITICAL'] : [])];
  if (hasRemote) head.push('REMOTE');
  if (hasDown) head.push('DOWN');
  return listView(head, cells, () => rows);
}

/** Warns if no server runs the checks. It says nothing to a user who may not read their election. */
export async function warnWithoutProber({ io, signal }: VerbCall, { client }: RegistryClient): Promise<void> {
  const listing = client.kv.list({ prefix: `${PROBER_ELECTION}/` }, { keysOnly: true, signal });
  const candidates = await listing.then(undefined, () => undefined);
  if (candidates?.items.length === 0) io.err(`Warning: ${NO_PROBER_WARNING}\n`);
}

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

export async function openView(registry: RegistryClient, pattern: string, filter: InstanceFilter) {
  const prefix = parsePrefix(pattern);
  const check: ApiRequest =
    prefix === undefined
      ? listInstances({ service: pattern }, filter)
      : listServices({ prefix: prefix || undefined });
  // A view would wait where this request fails with a reason, such as at etcd.
  await registry.send(check);
  return registry.limit((signal) => registry.client.services.discover(pattern, { ...filter, signal }));
}
