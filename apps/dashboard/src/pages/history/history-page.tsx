import { MusterError } from '@muster/sdk/browser';
import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';
import { number } from '../../ui/format.ts';
import { Card, PageTitle } from '../../ui/layout.tsx';
import { hrefWith, namespace, route, setQuery } from '../../ui/location.ts';
import { ServiceChoice } from '../../ui/service-choice.tsx';
import { Empty, EmptyCard, Loaded } from '../../ui/states.tsx';
import { useServices } from '../services/data.ts';
import { InstancesAsTheyWere, ServicesAsTheyWere } from './as-it-was.tsx';
import { ChangeTable, CountBadges, sumCounts } from './changes.tsx';
import { type Past, type Selection, usePast } from './data.ts';
import { queryFor, Stepper, Timeline } from './stepper.tsx';
import './history.css';

/** `#/history?revision=N&service=NAME`. Without a revision it follows the newest. */
export function HistoryPage() {
  const { query } = route.value;
  const ns = namespace.value;
  const service = query.get('service') || undefined;
  const revision = query.get('revision');
  const { data } = useServices(ns);
  const names = data?.services.map(({ name }) => name) ?? [];
  const trail =
    service === undefined ? [] : [['History', hrefWith({ service: undefined, from: undefined })] as const];
  let view = <Revision selection={{ ns, service, at: revision === null ? undefined : Number(revision) }} />;
  if (revision !== null && !/^[1-9]\d{0,14}$/.test(revision))
    view = <Elsewhere title="This is not a revision">A revision is a whole number from 1.</Elsewhere>;
  else if (service === undefined && data && !data.etag)
    view = (
      <EmptyCard title="Choose a service">
        You may read the history of some services, but not of the whole namespace.
      </EmptyCard>
    );
  return (
    <>
      <PageTitle
        title={service === undefined ? 'History' : `History of ${service}`}
        trail={trail}
        note={`in the namespace ${ns}`}
      >
        <ServiceChoice names={names} />
      </PageTitle>
      {view}
    </>
  );
}

function Revision({ selection }: { readonly selection: Selection }) {
  const { at } = selection;
  const resource = usePast(selection);
  const { data, error } = resource;
  // Until the answer arrives, the data and the error are those of the last revision.
  const epoch = error === undefined && data?.history.revision === at ? data?.history.epoch : undefined;
  const pinned = route.value.query.get('epoch');
  useEffect(() => {
    if (at !== undefined && pinned === null && epoch !== undefined) setQuery({ epoch });
  }, [at, pinned, epoch]);
  const refusal = error instanceof MusterError ? error : undefined;
  const oldest = Number(refusal?.problem?.compactRevision);
  if (at !== undefined && at < oldest) {
    return (
      <Elsewhere title={`Revision ${number(at)} is no longer retained`}>
        The store was compacted.{' '}
        <a href={hrefWith({ revision: oldest, epoch: undefined })}>
          Go to the oldest revision, {number(oldest)}.
        </a>
      </Elsewhere>
    );
  }
  if (at !== undefined && refusal?.code === 'FUTURE_REVISION' && at > Number(refusal.problem?.revision))
    return (
      <Elsewhere title={`The store has no revision ${number(at)}`}>
        It has not come that far. It may have been wiped or restored.
      </Elsewhere>
    );
  if (at !== undefined && pinned !== null && epoch !== undefined && pinned !== epoch)
    return (
      <Elsewhere title={`Revision ${number(at)} belongs to another store`}>
        This one has been wiped or restored since, and has its own history.
      </Elsewhere>
    );
  const isOver = refusal?.code === 'COMPACTED' || refusal?.code === 'FUTURE_REVISION';
  return (
    <Loaded resource={isOver ? {} : resource} what="the history">
      {(past) => <Shown past={past} selection={selection} />}
    </Loaded>
  );
}

/** Says why a revision cannot be shown. */
function Elsewhere({ title, children }: { readonly title: string; readonly children: ComponentChildren }) {
  return (
    <EmptyCard title={title}>
      <p>{children}</p>
      <a class="button" href={hrefWith(queryFor(undefined, ''))}>
        Go to now
      </a>
    </EmptyCard>
  );
}

type ShownProps = { readonly past: Past; readonly selection: Selection };

function Shown({ past: { history, diff }, selection: { service, at } }: ShownProps) {
  const step = history.steps.findLast(({ revision }) => revision <= history.revision);
  const then =
    service === undefined ? (
      <ServicesAsTheyWere diff={diff} />
    ) : (
      <InstancesAsTheyWere service={service} history={history} diff={diff} />
    );
  if (history.steps.length === 0)
    return (
      <>
        <EmptyCard title="No change is retained">
          Each instance that registers, changes or leaves adds a step here.
          {history.oldest > 1 && ` Changes up to revision ${number(history.oldest)} were compacted.`}
        </EmptyCard>
        {diff.services.length > 0 && then}
      </>
    );
  return (
    <>
      <Stepper history={history} at={at} />
      <div class="columns past" aria-busy={history.revision !== (at ?? history.revision)}>
        <div class="stack">
          {step ? (
            <Card
              title={`What changed at revision ${number(step.revision)}`}
              aside={sumCounts(step) > 1 && <CountBadges counts={step} />}
            >
              <ChangeTable key={step.revision} label="What changed" of={step} />
            </Card>
          ) : (
            <EmptyCard title="This is the oldest retained state" />
          )}
          {then}
          {at !== undefined && (
            <Card title="Compared with now" aside={<CountBadges counts={diff} />}>
              {sumCounts(diff) === 0 ? (
                <Empty title="Nothing differs" />
              ) : (
                <ChangeTable key={diff.revision} label="Compared with now" of={diff} />
              )}
            </Card>
          )}
        </div>
        <Timeline history={history} current={step?.revision} />
      </div>
    </>
  );
}
