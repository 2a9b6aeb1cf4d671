/** What the servers have seen of services: their events and their traffic. */
import type { EventList, RegistryEvent, Traffic, TrafficBy } from '@muster/contract';
import { isOutage } from '../../client/rest.ts';
import type { Run } from '../../parser/command.ts';
import { listView, rowText } from '../../print/printer.ts';
import { badArgs, errorText } from '../../process/failure.ts';
import { pause } from '../../process/pause.ts';
import type { EVENTS_FLAGS, TRAFFIC_FLAGS } from './definitions.ts';
import { readNamespace, readServiceName } from './service.ts';

const EVENT_COLUMNS = ['TIME', 'TYPE', 'SERVICE', 'INSTANCE', 'CHANGE', 'USER', 'REASON'];
const PAGE_MAX = 1000;
const WAIT_MS = 30_000;
const RETRY_MS = 1000;

function toCells({
  time,
  type,
  service = '',
  config,
  instance = '',
  from,
  to,
  ...said
}: RegistryEvent): string[] {
  const change =
    (from ?? to) === undefined ? (said.version ?? '') : [from, to ?? 'none'].filter(Boolean).join(' -> ');
  return [
    time,
    type,
    config ?? said.origin ?? service,
    instance,
    change,
    said.user ?? said.address ?? '',
    said.reason ?? '',
  ];
}

/** Prints the oldest first, as a log does. */
export const printEvents: Run<typeof EVENTS_FLAGS> = async (call) => {
  const { flags, printer, signal } = call;
  if (call.args.length > 0 && flags.service !== '')
    throw badArgs('events takes a service as an argument or as a flag, not both');
  if (flags.follow && printer.format === 'table')
    throw badArgs('--follow prints no table: use -w simple or -w json');
  if (flags.limit < 1) throw badArgs(`--limit ${flags.limit}: expected at least 1`);
  const service = call.args.length > 0 ? readServiceName(call.args, 'events') : flags.service;
  const filter = { ns: readNamespace(call), service, instance: flags.instance, type: flags.type.join() };
  const rest = await call.connectRest();
  const read = (query: object, waitMs = 0) =>
    rest.send<EventList>({ path: '/v1/events', query: { ...filter, ...query }, waitMs }, signal);
  const events: RegistryEvent[] = [];
  let [after, before]: (string | undefined)[] = [];
  do {
    const page = await read({
      since: flags.since,
      limit: Math.min(PAGE_MAX, flags.limit - events.length),
      before,
    });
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
  for (let isAway = false; !signal.aborted; ) {
    for (const event of events.splice(0))
      await printer.print({ simple: () => [rowText(toCells(event))], json: () => event });
    try {
      const page = await read({ after, limit: PAGE_MAX, wait: `${WAIT_MS}ms` }, WAIT_MS);
      events.push(...page.events.toReversed());
      [after, isAway] = [page.cursor, false];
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

export const serviceTraffic: Run<typeof TRAFFIC_FLAGS> = async (call) => {
  const by = call.flags.by as TrafficBy;
  const path =
    call.args.length > 0 ? `/v1/services/${readServiceName(call.args, 'traffic')}/traffic` : '/v1/traffic';
  const query = { ns: readNamespace(call), by, window: call.flags.window };
  const { rows, unknown } = await (await call.connectRest()).send<Traffic>({ path, query }, call.signal);
  for (const text of unknown) call.io.err(`Warning: this lacks ${text}\n`);
  const label = by === 'service' ? [] : [by];
  const cells = rows.map((row) => [
    row.service,
    ...label.map((name) => row[name] ?? (row.noInstance === row.calls ? '(no instance)' : '(others)')),
    ...[row.calls, row.errors, row.p50Ms, row.p99Ms, row.failingSince].map((value) => String(value ?? '')),
  ]);
  const head = ['SERVICE', ...label, 'CALLS', 'ERRORS', 'P50 MS', 'P99 MS', 'FAILING SINCE'];
  return listView(
    head.map((name) => name.toUpperCase()),
    cells,
    () => rows,
  );
};
