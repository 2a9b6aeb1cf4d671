/** What the servers have seen of services: their events and their traffic. */
import type { EventType, RegistryEvent, TrafficBy } from '@muster/contract';
import { getTraffic, listEvents } from '@muster/sdk/admin';
import { formatStatuses, wordEvent } from '@muster/services';
import { isOutage } from '../../client/registry.ts';
import type { RunVerb } from '../../parser/command.ts';
import { nameLayer } from '../../print/config-words.ts';
import { listView, rowText } from '../../print/printer.ts';
import { badArgs, errorText } from '../../process/failure.ts';
import { pause } from '../../process/pause.ts';
import type { EVENTS_FLAGS, TRAFFIC_FLAGS } from './flags.ts';
import { openRegistry } from './scope.ts';
import { readServiceName } from './service.ts';

const EVENT_COLUMNS = ['TIME', 'TYPE', 'SERVICE', 'INSTANCE', 'CHANGE', 'USER', 'REASON'];
const PAGE_MAX = 1000;
const WAIT_MS = 30_000;
const RETRY_MS = 1000;

/** These events have no value that changes, so they are told in words. */
const WORDED_TYPES: readonly EventType[] = ['secret', 'access', 'backup', 'restore'];

function describeChange(event: RegistryEvent): string {
  const { type, version, from, to } = event;
  if (WORDED_TYPES.includes(type)) {
    const { subject, predicate } = wordEvent(event);
    return `${subject} ${predicate}`;
  }

  if (type === 'registered') return [version, to].filter(Boolean).join(' ');
  return (from ?? to) === undefined ? (version ?? '') : [from, to ?? 'none'].filter(Boolean).join(' -> ');
}

function toCells(event: RegistryEvent): string[] {
  const { time, type, service = '', config, instance = '', ...said } = event;
  return [
    time,
    type,
    said.layer ? nameLayer(said.layer) : (config ?? said.origin ?? service),
    instance,
    describeChange(event),
    said.user ?? said.address ?? '',
    said.reason ?? '',
  ];
}

/** Prints the oldest first, as a log does. */
export const printEvents: RunVerb<typeof EVENTS_FLAGS> = async (call) => {
  const { flags, printer, signal } = call;
  if (call.args.length > 0 && flags.service !== '')
    throw badArgs('events takes a service as an argument or as a flag, not both');
  if (flags.follow && printer.format === 'table')
    throw badArgs('--follow prints no table: use -w simple or -w json');
  if (flags.limit < 1) throw badArgs(`--limit ${flags.limit}: expected at least 1`);
  const service = call.args.length > 0 ? readServiceName(call.args, 'events') : flags.service;
  const filter = {
    service: service || undefined,
    instance: flags.instance || undefined,
    type: flags.type as readonly EventType[],
    byOperator: flags['by-operator'] || undefined,
  };
  const registry = await openRegistry(call);
  const events: RegistryEvent[] = [];
  let after: string | undefined;
  let before: string | undefined;
  do {
    const limit = Math.min(PAGE_MAX, flags.limit - events.length);
    const request = listEvents({ ...filter, since: flags.since || undefined, limit, before });
    const { body: page } = await registry.send(request);
    events.push(...page.events);
    after ??= page.cursor;
    before = page.next;
  } while (before !== undefined && events.length < flags.limit);
  events.reverse();
  if (!flags.follow) {
    if (before !== undefined) call.io.err('There are older events: raise --limit to see them\n');
    return listView(EVENT_COLUMNS, events.map(toCells), () => events);
  }
  if (printer.format === 'simple') call.io.out(rowText(EVENT_COLUMNS));
  for (let isAway = false; !signal.aborted;) {
    for (const event of events.splice(0))
      await printer.print({ simple: () => [rowText(toCells(event))], json: () => event });
    try {
      const request = listEvents({ ...filter, after, limit: PAGE_MAX, wait: `${WAIT_MS}ms` });
      const { body: page } = await registry.poll(request, WAIT_MS);
      events.push(...page.events.toReversed());
      after = page.cursor;
      isAway = false;
    } catch (error) {
      if (signal.aborted) return;
      if (!isOutage(error)) throw error;
      if (!isAway) call.io.err(`Warning: ${errorText(error)}. Trying again; no event will be skipped\n`);
      isAway = true;
      await pause(RETRY_MS, signal);
    }
  }
  return undefined;
};

export const serviceTraffic: RunVerb<typeof TRAFFIC_FLAGS> = async (call) => {
  const by = call.flags.by as TrafficBy;
  const selection = call.args.length > 0 && { service: readServiceName(call.args, 'traffic') };
  const request = getTraffic({ ...selection, by, window: call.flags.window });
  const { rows, unknown } = (await (await openRegistry(call)).send(request)).body;
  for (const text of unknown) call.io.err(`Warning: this lacks ${text}\n`);
  const label = by === 'service' ? [] : [by];
  const cells = rows.map((row) => [
    row.service,
    ...label.map((name) => row[name] ?? (row.noInstance === row.calls ? '(no instance)' : '(others)')),
    ...[row.calls, row.errors, row.p50Ms, row.p99Ms, row.failingSince].map((value) => String(value ?? '')),
    formatStatuses(row),
  ]);
  const head = ['SERVICE', ...label, 'CALLS', 'ERRORS', 'P50 MS', 'P99 MS', 'FAILING SINCE', 'STATUSES'];
  return listView(
    head.map((name) => name.toUpperCase()),
    cells,
    () => rows,
  );
};
