/** Small things that the pages of the registry share. */

import { DEFAULT_NAMESPACE, type Instance, type RegistryEvent } from '@muster/contract';
import { classifyInstance, type StatusFacts } from '@muster/services';
import type { Resource } from '../../api/resource.ts';
import { Badge } from '../../ui/badge.tsx';
import { Dotted } from '../../ui/dotted.tsx';
import { EventList } from '../../ui/event-list.tsx';
import { number } from '../../ui/format.ts';
import { Card } from '../../ui/layout.tsx';
import { href, namespace } from '../../ui/location.ts';
import { Empty, Loaded } from '../../ui/states.tsx';
import { formatAddress, listFindings } from './condition.ts';
import { selectRecentEvents } from './recent-events.ts';
import type { AssessedService } from './trouble.ts';

export const Address = ({ instance }: { readonly instance: Instance }) => (
  <span class="mono">
    <Dotted text={formatAddress(instance)} />
  </span>
);

/** An instance in a lane has no page, and is listed on that of its service. */
export function InstanceName({ instance }: { readonly instance: Instance }) {
  const { service, id, lane } = instance;
  return (
    <>
      <a href={href(lane ? ['services', service] : ['services', service, id])}>{id}</a>
      {lane && <span class="detail">in the lane {lane}</span>}
      <span class="detail">
        <Address instance={instance} />
      </span>
    </>
  );
}

/** An instance that is out of service and also sick gets both words. */
export function InstanceBadges({ instance, ...evidence }: StatusFacts & { readonly instance: Instance }) {
  const { tone, state } = classifyInstance(instance, evidence);
  return (
    <span class="badges">
      <Badge tone={tone}>{state}</Badge>
      {instance.health === 'critical' && state !== 'critical' && <Badge tone="bad">critical</Badge>}
      {instance.cluster && <Badge tone="neutral">fallback</Badge>}
      {evidence.traffic?.avoided && <span class="detail">{evidence.traffic.avoided}</span>}
    </span>
  );
}

export function ServiceBadges({ service }: { readonly service: AssessedService }) {
  const findings = listFindings(service);
  const idle = service.instances - service.serving - (service.running ?? 0);
  return (
    <span class="badges">
      <Badge tone={service.tone}>{service.state}</Badge>
      {findings
        .filter(({ word }) => word !== service.state)
        .map(({ tone, word, count }) => (
          <Badge key={word} tone={tone}>
            {number(count)} {word}
          </Badge>
        ))}
      {findings.length === 0 && idle > 0 && <Badge tone="neutral">{number(idle)} without calls</Badge>}
    </span>
  );
}

type RecentEventsProps = { readonly resource: Resource<readonly RegistryEvent[]>; readonly service?: string };

export function RecentEvents({ resource, service }: RecentEventsProps) {
  return (
    <Card title="Recent events" aside={<a href={href(['history'], { service })}>Show all</a>}>
      <Loaded resource={resource} what="the events">
        {(events) =>
          events.length > 0 ? <EventList events={selectRecentEvents(events)} /> : <Empty title="None" />
        }
      </Loaded>
    </Card>
  );
}

/** The views above a service, or above one of its instances. */
export function trailTo(service?: string): (readonly [string, string])[] {
  const ns = namespace.value;
  const overview = [ns === DEFAULT_NAMESPACE ? 'Services' : `Services in ${ns}`, href(['services'])] as const;
  return service === undefined ? [overview] : [overview, [service, href(['services', service])]];
}
