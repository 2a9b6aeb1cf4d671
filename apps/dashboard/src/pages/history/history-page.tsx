import { MusterError } from '@muster/sdk/browser';
import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';
import { number } from '../../ui/format.ts';
import { Card, PageTitle } from '../../ui/layout.tsx';
import { href, hrefWith, namespace, route, setQuery } from '../../ui/location.ts';
import { ServiceChoice } from '../../ui/service-choice.tsx';
import { Empty, EmptyCard, Loaded } from '../../ui/states.tsx';
import { When } from '../config/when.tsx';
import { useServices } from '../services/data.ts';
import { InstancesAsTheyWere, ServicesAsTheyWere } from './as-it-was.tsx';
import { ChangeTable, CountBadges, sumCounts } from './changes.tsx';
import { type Past, type Selection, usePast } from './data.ts';
import { Timeline } from './timeline.tsx';
import './history.css';

/** `#/history?service=NAME` is the timeline. With `revision`, and the `time` of its event, it shows the services as they were. */
export function HistoryPage() {
  const { query } = route.value;
  const ns = namespace.value;
  const service = query.get('service') || undefined;
  const revision = query.get('revision');
  const time = query.get('time');
  const { data } = useServices(ns);
  const titles = [['History', href(['history'])] as readonly [string, string]];
  if (service !== undefined) titles.push([`History of ${service}`, href(['history'], { service })]);
  if (revision !== null)
    titles.push([service === undefined ? 'The services as they were' : `${service} as it was`, '']);
  let view = <Revision selection={{ ns, service, at: Number(revision) }} />;
  if (revision === null) view = <Timeline ns={ns} service={service} />;
  else if (!/^[1-9]\d{0,14}$/.test(revision))
    view = <Elsewhere title="This is not a revision">A revision is a whole number from 1.</Elsewhere>;
  else if (service === undefined && data && !data.etag)
    view = (
      <EmptyCard title="Choose a service">
        You may read the history of some services, but not of the whole namespace.
      </EmptyCard>
    );
  const moment = time ? (
    <span>
      on <When at={time} />
    </span>
  ) : (
    revision && `at revision ${revision}`
  );
  return (
    <>
      <PageTitle
        title={titles.at(-1)?.[0] as string}
        trail={titles.slice(0, -1)}
        note={moment || `in the namespace ${ns}`}
      >
        <ServiceChoice names={data?.services.map(({ name }) => name) ?? []} />
      </PageTitle>
      {view}
    </>
  );
}

function Revision({ selection }: { readonly selection: Selection }) {
  const { at } = selection;
  const resource = usePast(selection);
  const { data, error } = resource;
  const epoch = data?.history.epoch;
  // The URL names the store, because the same revision of another store is unrelated.
  const pinned = route.value.query.get('epoch');
  useEffect(() => {
    if (pinned === null && epoch !== undefined) setQuery({ epoch });
  }, [at, pinned, epoch]);
  const refusal = error instanceof MusterError ? error : undefined;
  const oldest = Number(refusal?.problem?.compactRevision);
  if (at < oldest) {
    return (
      <Elsewhere title="This state is no longer retained">
        The store was compacted, which events outlast.{' '}
        <a href={hrefWith({ revision: oldest, epoch: undefined, time: undefined })}>
          Go to the oldest revision, {number(oldest)}.
        </a>
      </Elsewhere>
    );
  }
  if (refusal?.code === 'FUTURE_REVISION' && at > Number(refusal.problem?.revision))
    return (
      <Elsewhere title={`The store has no revision ${number(at)}`}>
        It has not come that far. It may have been wiped or restored.
      </Elsewhere>
    );
  if (pinned !== null && epoch !== undefined && pinned !== epoch)
    return (
      <Elsewhere title={`Revision ${number(at)} belongs to another store`}>
        This one has been wiped or restored since, and has its own history.
      </Elsewhere>
    );
  const isOver = refusal?.code === 'COMPACTED' || refusal?.code === 'FUTURE_REVISION';
  return (
    <Loaded resource={isOver ? {} : resource} what="the history">
      {(past) => <Shown past={past} service={selection.service} />}
    </Loaded>
  );
}

/** Says why a revision cannot be shown. */
function Elsewhere({ title, children }: { readonly title: string; readonly children: ComponentChildren }) {
  return (
    <EmptyCard title={title}>
      <p>{children}</p>
      <a class="button" href={href(['history'], { service: route.value.query.get('service') ?? undefined })}>
        Go to the timeline
      </a>
    </EmptyCard>
  );
}

type ShownProps = { readonly past: Past; readonly service: string | undefined };

function Shown({ past: { history, diff }, service }: ShownProps) {
  const step = history.steps.find(({ revision }) => revision === history.revision);
  return (
    <>
      {step && (
        <Card title="What changed" aside={<span class="muted">revision {number(step.revision)}</span>}>
          <ChangeTable label="What changed" of={step} />
        </Card>
      )}
      {service === undefined ? (
        <ServicesAsTheyWere diff={diff} />
      ) : (
        <InstancesAsTheyWere service={service} history={history} diff={diff} />
      )}
      <Card title="Compared with now" aside={<CountBadges counts={diff} />}>
        {sumCounts(diff) === 0 ? (
          <Empty title="Nothing differs" />
        ) : (
          <ChangeTable label="Compared with now" of={diff} />
        )}
      </Card>
    </>
  );
}
