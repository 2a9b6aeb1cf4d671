import type { RegistryEvent } from '@muster/contract';
import { wordEvent } from '@muster/services';
import { configHref, href } from './location.ts';
import './event-list.css';

const DAY = new Intl.DateTimeFormat('en-US', { dateStyle: 'full' });
const TIME = new Intl.DateTimeFormat('en-US', { timeStyle: 'medium', hourCycle: 'h23' });

/** Shows events in the order given, under their days in the reader's time zone. */
export function EventList({ events }: { readonly events: readonly RegistryEvent[] }) {
  const days = Map.groupBy(events, ({ time }) => DAY.format(Date.parse(time)));
  const today = DAY.format(Date.now());
  return (
    <div class="events">
      {[...days].map(([day, ofDay]) => (
        <div key={day}>
          <h3>{day === today ? 'Today' : day}</h3>
          <ol>
            {ofDay.map((event) => (
              <EventRow key={JSON.stringify(event)} event={event} />
            ))}
          </ol>
        </div>
      ))}
    </div>
  );
}

function EventRow({ event }: { readonly event: RegistryEvent }) {
  const { time, service, instance, config, user, address, reason } = event;
  const { subject, predicate, tone, byline = 'by' } = wordEvent(event);
  const url = config
    ? configHref(event.layer ?? { name: config })
    : service && href(['services', service, ...(instance ? [instance] : [])]);
  return (
    <li data-tone={tone}>
      <time class="muted" dateTime={time}>
        {TIME.format(Date.parse(time))}
      </time>{' '}
      <p>
        {url ? <a href={url}>{subject}</a> : subject} {predicate}{' '}
        {(user ?? address) && (
          <span class="muted">
            {byline} {user ? <strong>{user}</strong> : 'somebody'} {address && `at ${address}`}
          </span>
        )}{' '}
        {reason && <q>{reason}</q>}
      </p>
    </li>
  );
}
