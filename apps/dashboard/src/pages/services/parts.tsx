/** Small things that the pages of the registry share. */
import { DEFAULT_NAMESPACE, type Instance, type ServiceSummary } from '@muster/contract';
import { Badge } from '../../ui/badge.tsx';
import { number } from '../../ui/format.ts';
import { href, namespace } from '../../ui/location.ts';
import { getCondition, listFindings, toneOfService } from './condition.ts';

/** An instance that is out of service and also sick gets both words. */
export function InstanceBadges({ instance }: { readonly instance: Instance }) {
  const { tone, word } = getCondition(instance);
  return (
    <span class="badges">
      <Badge tone={tone}>{word}</Badge>
      {instance.health === 'critical' && word !== 'critical' && <Badge tone="bad">critical</Badge>}
    </span>
  );
}

export function ServiceBadges({ service }: { readonly service: ServiceSummary }) {
  const findings = listFindings(service);
  const idle = service.instances - service.serving;
  return (
    <span class="badges">
      {service.serving === 0 && <Badge tone="bad">unavailable</Badge>}
      {findings.map(({ tone, word, count }) => (
        <Badge key={word} tone={tone}>
          {number(count)} {word}
        </Badge>
      ))}
      {findings.length === 0 && idle > 0 && <Badge tone="neutral">{number(idle)} without calls</Badge>}
      {toneOfService(service) === 'good' && <Badge tone="good">healthy</Badge>}
    </span>
  );
}

/** The share of a service that can be called, as a bar. */
export function ServingBar({ service }: { readonly service: ServiceSummary }) {
  const tone = toneOfService(service);
  // A single instance among thousands must still show.
  const share = service.serving < service.instances ? Math.min(0.94, service.serving / service.instances) : 1;
  return (
    <span class="meter" data-tone={tone} aria-hidden="true">
      <span style={{ width: `${100 * share}%` }} />
    </span>
  );
}

/** The views above a service, or above one of its instances. */
export function trailTo(service?: string): (readonly [string, string])[] {
  const ns = namespace.value;
  const overview = [ns === DEFAULT_NAMESPACE ? 'Services' : `Services in ${ns}`, href(['services'])] as const;
  return service === undefined ? [overview] : [overview, [service, href(['services', service])]];
}
