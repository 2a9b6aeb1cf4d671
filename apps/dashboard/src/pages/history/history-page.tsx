import { ServiceChoice } from '../../ui/choice.tsx';
import { PageTitle } from '../../ui/layout.tsx';
import { href, namespace, route } from '../../ui/location.ts';
import { useServices } from '../services/data.ts';
import { Timeline } from './timeline.tsx';
import './history.css';

/** `#/history` is the timeline of the namespace's events, and `#/history?service=NAME` is the timeline of one service. */
export function HistoryPage() {
  const ns = namespace.value;
  const service = route.value.query.get('service') || undefined;
  const { data } = useServices(ns);
  return (
    <>
      <PageTitle
        title={service === undefined ? 'History' : `History of ${service}`}
        trail={service === undefined ? [] : [['History', href(['history'])]]}
        note={`in the namespace ${ns}`}
      >
        <ServiceChoice names={data?.services.map(({ name }) => name) ?? []} />
      </PageTitle>
      <Timeline ns={ns} service={service} />
    </>
  );
}
