import { type HealthCheck, INSTANCE_FIELD_NAMES, type Instance } from '@muster/contract';
import { isServing, servicesPrefix } from '@muster/services';
import { keyHref } from '../../store/links.ts';
import { Badge } from '../../ui/badge.tsx';
import { Dotted } from '../../ui/dotted.tsx';
import { number } from '../../ui/format.ts';
import { Card, Facts, PageTitle } from '../../ui/layout.tsx';
import { namespace } from '../../ui/location.ts';
import { EmptyCard, Loaded } from '../../ui/states.tsx';
import { ActionButtons, PendingAction } from './actions.tsx';
import { Callers, DrainProgress } from './callers.tsx';
import { countCallable, explainHealth, summarizeService } from './condition.ts';
import { useEvents, useEvidence, useInstances } from './data.ts';
import { InstanceBadges, RecentEvents, trailTo } from './parts.tsx';
import { RECENT_EVENTS } from './recent-events.ts';
import { useRouting } from './routing.ts';

const HEALTH_TONES = { passing: 'good', warning: 'warn', critical: 'bad', unknown: 'neutral' } as const;
/** The page presents these fields in ways of their own. Every other field of a registration is shown as plain text. */
const PRESENTED =
  /^(url|address|port|lane|weight|tags|metadata|status|health|healthReason|load|loadProbes|warmup|ttl|leaseId|permanent|check)$/;
const PLAIN_FIELDS = INSTANCE_FIELD_NAMES.filter((name) => !PRESENTED.test(name));

export function InstancePage({ service, id }: { readonly service: string; readonly id: string }) {
  const resource = useInstances(namespace.value, service);
  const instance = resource.data?.find((candidate) => candidate.id === id);
  const events = useEvents({ ns: namespace.value, service, instance: id, limit: RECENT_EVENTS.shown });
  const find = useEvidence(namespace.value, service);
  const routing = useRouting(namespace.value, service);
  const summary = summarizeService(service, resource.data ?? []);
  return (
    <>
      <PageTitle
        title={id}
        trail={trailTo(service)}
        note={instance && <InstanceBadges instance={instance} {...find(instance)} />}
      >
        {instance && <ActionButtons instance={instance} />}
      </PageTitle>
      <Loaded resource={resource} what={`the service ${service}`}>
        {() => (
          <div class="columns">
            <div class="stack">
              {instance?.status === 'draining' && (
                <DrainProgress instance={instance} serving={countCallable(summary)} />
              )}
              {instance ? (
                <Details instance={instance} />
              ) : (
                <EmptyCard title="This instance is not registered">
                  It appears here if it registers again.
                </EmptyCard>
              )}
            </div>
            <div class="stack">
              <RecentEvents resource={events} service={service} />
              <Callers service={service} title="Callers of the whole service" />
            </div>
          </div>
        )}
      </Loaded>
      <PendingAction instances={resource.data ?? []} routing={routing} />
    </>
  );
}

function Details({ instance }: { readonly instance: Instance }) {
  const { service, id, health, check, override = {}, tags, ttl, registeredAt } = instance;
  const key = servicesPrefix(namespace.value, service) + id;
  const overridden = (field: keyof typeof override, value: string) => (
    <>
      {value} {field in override && <span class="muted">(set by an operator)</span>}
    </>
  );
  const address = <Dotted text={instance.url ?? instance.address ?? 'none'} />;
  const lease = instance.leaseId && `${instance.leaseId}${ttl ? `, with a TTL of ${ttl} s` : ''}`;
  const metadata = Object.entries(instance.metadata);
  return (
    <>
      <Card title="Health">
        <Facts
          facts={[
            ['Can be called', describeCalls(instance)],
            ['Status', overridden('status', instance.status)],
            ["Operator's reason", override.reason && <q key="reason">{override.reason}</q>],
            [
              'Health',
              <Badge key="health" tone={HEALTH_TONES[health]}>
                {health}
              </Badge>,
            ],
            ['Reason', explainHealth(instance)],
            ['Check', check && describe(check)],
            ['Load', instance.load],
          ]}
        />
      </Card>
      <Card title="Registration">
        <Facts
          facts={[
            ['Address', <code key="address">{address}</code>],
            ['Imported from', instance.origin],
            ...PLAIN_FIELDS.map(
              (name) =>
                [name.replace(/^./, (first) => first.toUpperCase()), instance[name]?.toString()] as const,
            ),
            ['Weight', overridden('weight', number(instance.weight))],
            ['Warm-up', instance.warmup && `${instance.warmup} s`],
            ['Tags', (tags.length > 0 || 'tags' in override) && overridden('tags', tags.join(', '))],
            ['Lease', lease || 'none, so it cannot expire'],
            ['Registered', registeredAt && new Date(registeredAt).toLocaleString()],
            ['Last change', `revision ${number(instance.modRevision)}`],
            [
              'Key',
              <a key="key" href={keyHref(key)}>
                <code>
                  <Dotted text={key} />
                </code>
              </a>,
            ],
          ]}
        />
      </Card>
      <Card title="Metadata">
        {metadata.length > 0 ? (
          <Facts facts={metadata} />
        ) : (
          <p class="body muted">The instance has registered none.</p>
        )}
      </Card>
    </>
  );
}

function describeCalls(instance: Instance): string {
  if (!isServing(instance)) return 'no';
  return instance.cluster ? 'as a fallback, or if a rule or a name asks for its cluster' : 'yes';
}

function describe({ http, grpc, port, interval }: HealthCheck): string {
  const probe = http
    ? `GET ${http}`
    : grpc
      ? `gRPC health${grpc === true ? '' : ` of ${grpc}`}`
      : 'a TCP connection';
  return `${probe}${port ? ` on port ${port}` : ''}, every ${interval}`;
}
