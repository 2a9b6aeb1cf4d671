/**
 * The numbers of instances by service, in Prometheus' text format. Each service's lines are kept until the service changes,
 * which prom-client cannot do. Decision record 0042 has the figures.
 */
import { utf8 } from '@muster/base';
import { INSTANCE_HEALTHS, isServiceName, type ServiceSummary } from '@muster/contract';
import type { KnownService, ServiceState, Snapshot } from '@muster/registry';

/** All services of one namespace. The name must need no escaping in a label. */
export type NamespaceState = { readonly ns: string; readonly known: KnownService };

/** Each service has six series, and one more each for checks and for remote instances. */
const SERVICES_MAX = 2000;

const HELP = {
  muster_service_instances: 'Registered instances, by health.',
  muster_service_healthy_instances: 'Instances that are up and not critical.',
  muster_service_checked_instances: 'Instances with a check that the registry runs.',
  muster_service_remote_instances: 'Serving instances in other clusters, which the other gauges leave out.',
  muster_service_drained: 'Whether all instances were taken out of service on purpose: 1 or 0.',
  muster_catalog_current: 'Whether a quorum has confirmed the counts of this namespace: 1 or 0.',
  muster_catalog_omitted_services:
    'Services of this namespace that have no counts, because there are too many.',
  muster_catalog_complete:
    'Whether this scrape has current counts of all services of all namespaces: 1 or 0.',
};

/** The gauges of a service. Lists of their lines are in this order. */
const GAUGES = [
  'muster_service_instances',
  'muster_service_healthy_instances',
  'muster_service_checked_instances',
  'muster_service_remote_instances',
  'muster_service_drained',
] as const;

type Lines = { readonly room: number; readonly gauges: readonly Uint8Array[] };

const ofNamespace = new WeakMap<Snapshot, Lines>();
const ofService = new WeakMap<ServiceState, readonly string[]>();

/**
 * Returns the parts of the text, of which the long ones are shared and must not be changed. `isAll` says that there is no
 * other namespace.
 */
export function formatCounts(namespaces: readonly NamespaceState[], isAll: boolean): Uint8Array[] {
  const countServices = ({ known }: NamespaceState) => known.registered.services.entries.length;
  let left = SERVICES_MAX;
  // The small namespaces choose first, so that a large one displaces only its own services.
  const shown = namespaces
    .toSorted((a, b) => countServices(a) - countServices(b))
    .map((counts, i, { length }) => {
      const room = Math.min(countServices(counts), Math.floor(left / (length - i)));
      left -= room;
      return {
        ...counts,
        ...formatLines(counts, room, Math.ceil(SERVICES_MAX / length)),
        omitted: countServices(counts) - room,
      };
    });
  const each = (name: keyof typeof HELP, value: (counts: (typeof shown)[number]) => number) =>
    head(name) + shown.map((counts) => `${name}{ns="${counts.ns}"} ${value(counts)}\n`).join('');
  const isComplete = isAll && shown.every(({ known, omitted }) => known.isCurrent && omitted === 0);
  return [
    ...GAUGES.flatMap((name, i) => [utf8(head(name)), ...shown.map(({ gauges }) => gauges[i] as Uint8Array)]),
    utf8(each('muster_catalog_current', ({ known }) => Number(known.isCurrent))),
    utf8(each('muster_catalog_omitted_services', ({ omitted }) => omitted)),
    utf8(`${head('muster_catalog_complete')}muster_catalog_complete ${Number(isComplete)}\n`),
  ];
}

const head = (name: keyof typeof HELP): string => `# HELP ${name} ${HELP[name]}\n# TYPE ${name} gauge\n`;

function formatLines(
  { ns, known: { registered: snapshot } }: NamespaceState,
  room: number,
  goneRoom: number,
): Lines {
  let lines = ofNamespace.get(snapshot);
  if (lines?.room === room) return lines;
  const texts = snapshot.states
    .filter(({ instances }) => instances.length > 0)
    .slice(0, room)
    .map((state) => formatTexts(ns, state));
  // An override outlives its instance, and keeps the service among the states.
  const emptied = snapshot.states
    .filter(({ instances, summary }) => instances.length === 0 && isServiceName(summary.value.name))
    .map(({ summary, isDrained }) => [summary.value.name, isDrained] as const);
  // Those that went last come first, since there may be no room for all.
  for (const [name, isDrained] of [...emptied, ...snapshot.gone.toReversed()].slice(0, goneRoom))
    texts.push(formatService(ns, { name, health: {} }, { healthy: 0, checked: 0, isDrained }));
  const gauges = GAUGES.map((_, i) => utf8(texts.map((own) => own[i]).join('')));
  lines = { room, gauges };
  ofNamespace.set(snapshot, lines);
  return lines;
}

function formatTexts(ns: string, state: ServiceState): readonly string[] {
  const texts = ofService.get(state) ?? formatService(ns, state.summary.value, state);
  ofService.set(state, texts);
  return texts;
}

function formatService(
  ns: string,
  { name, health, remote }: Pick<ServiceSummary, 'name' | 'health' | 'remote'>,
  { healthy, checked, isDrained }: Pick<ServiceState, 'healthy' | 'checked' | 'isDrained'>,
): readonly string[] {
  const labels = `ns="${ns}",service="${name}"`;
  const byHealth = INSTANCE_HEALTHS.map(
    (word) => `muster_service_instances{${labels},health="${word}"} ${health[word] ?? 0}\n`,
  );
  return [
    byHealth.join(''),
    `muster_service_healthy_instances{${labels}} ${healthy}\n`,
    checked > 0 ? `muster_service_checked_instances{${labels}} ${checked}\n` : '',
    remote ? `muster_service_remote_instances{${labels}} ${remote.serving}\n` : '',
    `muster_service_drained{${labels}} ${Number(isDrained)}\n`,
  ];
}
