import { type Instance, type KvEvent, type StreamFrame, servicesPrefix } from '@muster/contract';
import { findRetainedCursor, instanceOfEntry, readFrames } from '../../api/history.ts';
import { type Resource, useLive } from '../../api/resource.ts';
import { number } from '../../ui/format.ts';
import { Card } from '../../ui/layout.tsx';
import { href, namespace } from '../../ui/location.ts';
import { Empty, Loaded } from '../../ui/states.tsx';
import { causeOfDeparture } from './condition.ts';

/** How far back the store's history is read. */
const REVISIONS = 10_000;
const SHOWN = 12;

type Departure = { readonly instance: Instance; readonly revision: number };

/** Reads the deletions in the recent history, newest first, and then follows them. */
function useDepartures(ns: string, service: string, id: string | undefined): Resource<readonly Departure[]> {
  return useLive<readonly Departure[]>(
    async (report, signal) => {
      const prefix = servicesPrefix(ns, service === '*' ? '' : service) + (id ?? '');
      const since = await findRetainedCursor(prefix, signal, REVISIONS);
      let data: readonly Departure[] = [];
      let newest = 0;
      for await (const frame of readFrames({ prefix, since, only: 'delete', prevKv: true }, signal)) {
        if (frame.t === 'subd') newest = frame.newest ?? 0;
        const found = departuresIn(frame).filter(({ instance }) => id === undefined || instance.id === id);
        if (found.length > 0) data = [...found, ...data].slice(0, SHOWN);
        if (data.length > 0 || ('rev' in frame && frame.rev >= newest)) report({ data });
      }
    },
    [ns, service, id],
  );
}

function departuresIn(frame: StreamFrame): Departure[] {
  if (frame.t !== 'ev') return [];
  return (frame.events as KvEvent[]).flatMap(({ prev }) => {
    const instance = prev && instanceOfEntry(prev);
    return instance ? [{ instance, revision: frame.rev }] : [];
  });
}

/** `service` may be `*`. With `id` it shows the departures of one instance. */
export function Departures({ service, id }: { readonly service: string; readonly id?: string }) {
  const resource = useDepartures(namespace.value, service, id);
  return (
    <Card title="Recent departures">
      <Loaded resource={resource} what="the history">
        {(departures) =>
          departures.length === 0 ? (
            <Empty title="None">Nothing has left in the recent history.</Empty>
          ) : (
            <ul class="entries">
              {departures.map((one) => (
                <Entry
                  key={`${one.revision}/${one.instance.service}/${one.instance.id}`}
                  {...one}
                  hasService={service === '*'}
                />
              ))}
            </ul>
          )
        }
      </Loaded>
    </Card>
  );
}

function Entry({ instance, revision, hasService }: Departure & { readonly hasService: boolean }) {
  const { service, id } = instance;
  const { tone, word } = causeOfDeparture(instance);
  return (
    <li>
      <a href={href(['services', service, id])}>{hasService ? `${service} / ${id}` : id}</a>
      <a class="muted" href={href(['history'], { revision, service })}>
        revision {number(revision)}
      </a>
      <span class="detail" data-tone={tone}>
        {word}
      </span>
    </li>
  );
}
