/** The events of a namespace or a service. The URL holds the filters and the page. */

import type { EventList as EventPage, EventType } from '@muster/contract';
import { listEvents } from '@muster/sdk/admin';
import { usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { Choice } from '../../ui/choice.tsx';
import { EventList } from '../../ui/event-list.tsx';
import { Card } from '../../ui/layout.tsx';
import { hrefWith, route } from '../../ui/location.ts';
import { Empty, Loaded } from '../../ui/states.tsx';

const PAGE_EVENTS = 50;
const WAIT_SECONDS = 20;
/** A busy registry is asked at most this often. */
const RELOAD_MS = 500;

/** This choice is no list of types, because a removal has the type of any other departure. */
const BY_OPERATOR = 'operators';

const TYPES = {
  '': 'All events',
  [BY_OPERATOR]: 'Changes by operators',
  'health,status': 'Health and status',
  'registered,updated': 'Arrivals and updates',
  'deregistered,expired': 'Departures',
  expired: 'Expired leases',
  sync: 'Origins of imports',
  secret: 'Reads of secrets, for admins',
  'access,backup,restore': 'Access and backups, for admins',
};
const PERIODS = {
  '': 'Any time',
  '15m': 'Last 15 minutes',
  '1h': 'Last hour',
  '24h': 'Last day',
  '7d': 'Last week',
};

export function Timeline({ ns, service }: { readonly ns: string; readonly service: string | undefined }) {
  const [type, since, before] = ['type', 'since', 'before'].map(
    (name) => route.value.query.get(name) || undefined,
  );
  const filter =
    type === BY_OPERATOR ? { byOperator: true } : { type: type?.split(',') as EventType[] | undefined };
  const query = { ns, service, ...filter, since };
  const load = async (signal: AbortSignal, previous: EventPage | undefined) => {
    // Reading the page again, rather than adding to it, keeps it bounded and drops what has left the period.
    if (previous) {
      const next = listEvents({ ...query, after: previous.cursor, wait: `${WAIT_SECONDS}s`, limit: 1 });
      await json(next, signal, (WAIT_SECONDS + 10) * 1000);
    }
    return json(listEvents({ ...query, before, limit: PAGE_EVENTS }), signal);
  };
  const resource = usePolled(load, [ns, service, type, since, before], RELOAD_MS);
  const filters = (
    <div class="filters">
      <Choice label="Type" name="type" options={Object.entries(TYPES)} />
      <Choice label="Period" name="since" options={Object.entries(PERIODS)} />
    </div>
  );
  const next = resource.data?.next;
  return (
    <Card title="Timeline" aside={filters}>
      <Loaded resource={resource} what="the events">
        {({ events }) =>
          events.length > 0 ? (
            <EventList events={events} />
          ) : (
            <Empty title={type || since || before ? 'No event matches' : 'Nothing has happened yet'}>
              An event appears here when an instance comes, changes or leaves, or a configuration is written.
            </Empty>
          )
        }
      </Loaded>
      {(before || next) && (
        <div class="pager">
          <span class="muted">Newest first</span>
          {before && (
            <a class="button" href={hrefWith({ before: undefined })}>
              Newest
            </a>
          )}
          {next && (
            <a class="button" href={hrefWith({ before: next })}>
              Older
            </a>
          )}
        </div>
      )}
    </Card>
  );
}
