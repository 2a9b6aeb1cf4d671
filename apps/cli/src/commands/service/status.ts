/** `service status` shows the same states as the console. */

import { printable } from '@muster/base';
import type { Instance, RegistryEvent, ServiceSummary, Traffic, TrafficRow } from '@muster/contract';
import { getTraffic, listEvents, listInstances, listServices } from '@muster/sdk/admin';
import {
  classifyInstance,
  classifyService,
  describeConnections,
  describeProblem,
  findCrash,
  findOutageStart,
  isPlainTcp,
  needsEvents,
} from '@muster/services';
import { isOutage, type RegistryClient } from '../../client/registry.ts';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import { nameLayer } from '../../print/config-words.ts';
import { listView } from '../../print/printer.ts';
import { errorText } from '../../process/failure.ts';
import { inParallel } from '../../process/parallel.ts';
import type { SERVICE_FLAGS } from './flags.ts';
import { openRegistry } from './scope.ts';
import { readServiceName, requireInstances } from './service.ts';

const CONCURRENCY = 8;
/** A change of a configuration counts as recent for this long. */
const RECENT = '1h';
const CHANGES_READ = 1000;
const CHANGES_SHOWN = 3;

type StatusRow = { readonly name: string; readonly state: string; readonly why: string };

export const printStatus: RunVerb<typeof SERVICE_FLAGS> = async (call) => {
  const selection = call.args.length > 0 && { service: readServiceName(call.args, 'status') };
  const by = selection ? 'instance' : 'service';
  const registry = await openRegistry(call);
  const { body: traffic } = await registry.send(getTraffic({ ...selection, by, window: '30s' }));
  for (const text of traffic.unknown) call.io.err(`Warning: this lacks ${text}\n`);

  const changes = await readConfigChanges(call, registry, selection || {});
  if (selection) {
    for (const change of changes.slice(0, CHANGES_SHOWN))
      call.io.err(`${printable(describeChange(change))}\n`);
  }

  const states = selection
    ? await assessService(call, registry, selection, traffic)
    : await assessServices(call, registry, traffic, changes);
  return listView([by.toUpperCase(), 'STATE', 'WHY'], states.map(Object.values), () => states);
};

/** Lists a service's instances, and then those that still get calls although they have expired. */
async function assessService(
  call: VerbCall,
  registry: RegistryClient,
  selection: { readonly service: string },
  traffic: Traffic,
): Promise<StatusRow[]> {
  const kept = traffic.rows.filter(({ unlistedUrl }) => unlistedUrl);
  if (kept.length === 0) return assessInstances(await requireInstances(call, registry, selection), traffic);

  const { instances } = (await registry.send(listInstances(selection))).body;
  const listed = new Set(instances.map(({ id }) => id));
  const unlisted = kept
    .filter(({ instance }) => !listed.has(instance ?? ''))
    .map(({ service, instance, unlistedUrl }) => ({
      name: instance ?? '',
      state: 'unlisted',
      why: `It still gets calls at ${unlistedUrl}. To end them: musterd ctl service deregister ${service} ${instance}`,
    }));
  return [...assessInstances(instances, traffic), ...unlisted];
}

function assessInstances(instances: readonly Instance[], { rows, unknown }: Traffic): StatusRow[] {
  const traffics = new Map(rows.map((row) => [row.instance, row]));
  return instances.map((instance) => {
    const traffic = traffics.get(instance.id);
    const { state } = classifyInstance(instance, { traffic, isComplete: unknown.length === 0 });
    return { name: instance.id, state, why: explainInstance(instance, traffic) };
  });
}

function explainInstance(instance: Instance, traffic: TrafficRow | undefined): string {
  const { id, status, health, healthReason, verdict } = instance;
  if (status === 'down' && healthReason) return healthReason;
  if (traffic?.failingShare || traffic?.avoided)
    return describeProblem({ ...traffic, by: 'instance', label: id });
  if (health === 'critical' || health === 'warning')
    return (verdict?.health === health ? verdict.reason : healthReason) ?? '';
  return traffic && isPlainTcp(traffic) ? describeConnections(traffic) : '';
}

async function assessServices(
  call: VerbCall,
  registry: RegistryClient,
  { rows, unknown }: Traffic,
  changes: readonly RegistryEvent[],
): Promise<StatusRow[]> {
  const { services } = (await registry.send(listServices())).body;
  const histories = await readEvents(call, registry, services);
  const summaries = new Map(services.map((summary) => [summary.name, summary]));
  const traffics = new Map(rows.map((row) => [row.service, row]));
  const latestChanges = new Map(
    changes
      .toReversed()
      .flatMap((change) => listReadingServices(change).map((name) => [name, change] as const)),
  );
  const troubled = rows
    .filter(({ errors, problems }) => errors > 0 || problems)
    .map(({ service }) => service);

  return [...new Set([...troubled, ...summaries.keys()])].map((name) => {
    const traffic = traffics.get(name);
    const events = histories.get(name) ?? [];
    const crash = findCrash(events);
    const { state } = classifyService(summaries.get(name), {
      traffic,
      crash,
      isComplete: unknown.length === 0,
    });

    const cause = state === 'unavailable' ? (crash ?? findOutageStart(events)) : crash;
    const reasons = traffic?.problems?.map(describeProblem) ?? [];
    if (cause?.reason) reasons.push(`Instance ${cause.instance}: ${cause.reason}`);
    if (traffic && state === 'recent errors')
      reasons.push(`${traffic.errors} of ${traffic.calls} calls failed`);
    if (traffic && state === 'reachable') reasons.push(describeConnections(traffic));

    const change = latestChanges.get(name);
    if (change) reasons.push(describeChange(change));
    return { name, state, why: reasons.join('. ') };
  });
}

/** Returns the recent changes of what a service reads, or of all configurations, newest first. There are none for who may not read them. */
async function readConfigChanges(
  call: VerbCall,
  registry: RegistryClient,
  selection: { readonly service?: string },
): Promise<readonly RegistryEvent[]> {
  const request = listEvents({ ...selection, type: ['config'], since: RECENT, limit: CHANGES_READ });
  try {
    return (await registry.send(request)).body.events;
  } catch (error) {
    if (isOutage(error))
      call.io.err(`Warning: this lacks the changes of configurations: ${errorText(error)}\n`);
    return [];
  }
}

const listReadingServices = ({ service, services = [] }: RegistryEvent): readonly string[] =>
  service ? [service, ...services] : services;

export function describeChange(event: RegistryEvent): string {
  const { config, layer, state = 'promoted', to = 'deleted', user, time, reason } = event;
  const change = `Configuration ${layer ? nameLayer(layer) : config} at ${time}: ${to}`;
  const why = reason ? ` (${reason})` : '';
  if (!user) return `${change}${why}`;
  return state === 'promoted' ? `${change} by ${user}${why}` : `${change}${why}, written by ${user}`;
}

/** Returns the latest events of the services that need them. A gateway in front of etcd may be unable to read any. */
async function readEvents(call: VerbCall, registry: RegistryClient, services: readonly ServiceSummary[]) {
  const histories = new Map<string, readonly RegistryEvent[]>();
  const names = services.filter(needsEvents).map(({ name }) => name);
  try {
    await inParallel(CONCURRENCY, async () => {
      for (let service = names.pop(); service; service = names.pop())
        histories.set(service, (await registry.send(listEvents({ service }))).body.events);
    });
  } catch (error) {
    call.io.err(`Warning: this lacks the events, which tell of crashes: ${errorText(error)}\n`);
  }
  return histories;
}
