/** Finds the counter of a program's answers among its Prometheus metrics. `test/tools/foreign/metrics` has a program for each exporter. */
import { orElse } from '@muster/base';
import { isCheck, toTemplate } from '@muster/calls/operation';
import type { ProcessCounters } from '@muster/supervisor';
import parse from 'parse-prometheus-text-format';

type Labels = Readonly<Record<string, string>>;
type Sample = { readonly labels: Labels; readonly value: number };

/** The name of a counter by status, and that of the same calls' histogram. Both may have a prefix. */
const FAMILIES: readonly (readonly [counter: string, histogram: string])[] = [
  // Micrometer
  ['http_server_requests_seconds_count', 'http_server_requests_seconds'],
  // OpenTelemetry, with its stable conventions and with the former ones that are still Python's default
  ['http_server_request_duration_seconds_count', 'http_server_request_duration_seconds'],
  ['http_server_duration_milliseconds_count', 'http_server_duration_milliseconds'],
  // django-prometheus
  [
    'django_http_responses_total_by_status_view_method_total',
    'django_http_requests_latency_seconds_by_view_method',
  ],
  // starlette-exporter
  ['starlette_requests_total', 'starlette_request_duration_seconds'],
  // prometheus-flask-exporter, whose counter has no paths, and promhttp
  ['http_request_duration_seconds_count', 'http_request_duration_seconds'],
  // prometheus-fastapi-instrumentator and promhttp
  ['http_requests_total', 'http_request_duration_seconds'],
  ['api_requests_total', 'request_duration_seconds'],
];
/** A prefix with one of these words counts the calls that a program makes. */
const OUTGOING = /client|outgoing|outbound|upstream|downstream|egress|external|remote/;
/** Such a name, as in promhttp's example, says nothing of HTTP. With a prefix it might count the calls to anybody's API. */
const VAGUE = /^api_/;

const STATUS_LABELS = ['status', 'code', 'status_code', 'http_response_status_code', 'http_status_code'];
const METHOD_LABELS = ['method', 'http_request_method', 'http_method'];
const ROUTE_LABELS = ['uri', 'http_route', 'http_target', 'route', 'path', 'handler', 'endpoint', 'view'];

/** More lines of a histogram than these would keep the supervisor from its other work, so the latencies are then left out. */
const BUCKET_LINES_MAX = 5000;
const OPERATION_CHARS_MAX = 128;

/** A page of metrics, of which only the samples that are asked for get parsed. */
class Page {
  readonly #lines = new Map<string, string[]>();

  constructor(text: string) {
    for (const [line, name = ''] of text.matchAll(/^([\w:]+)[{ ].*/gm)) {
      const lines = this.#lines.getOrInsert(name, []);
      lines.push(line);
    }
  }

  get names(): string[] {
    return [...this.#lines.keys()];
  }

  countLines(name: string): number {
    return this.#lines.get(name)?.length ?? 0;
  }

  /** The parser gets no `# TYPE`, with which it would merge the series of a histogram. A metric that it refuses has no samples. */
  read(name: string, linesMax?: number): Sample[] {
    const text = `${this.#lines.get(name)?.slice(0, linesMax).join('\n') ?? ''}\n`;
    const samples = orElse(() => parse(text), []).flatMap(({ metrics }) => metrics);
    const numbered = samples.map(({ labels = {}, value }) => ({ labels, value: Number(value) }));
    return numbered.filter(({ value }) => Number.isFinite(value) && value >= 0);
  }
}

type Family = { readonly counter: string; readonly histogram: string; readonly samples: readonly Sample[] };

/** Returns `undefined` unless a metric counts the answers by status. Answers at `probePaths` are no business. */
export function readCounters(text: string, probePaths: readonly string[]): ProcessCounters | undefined {
  const page = new Page(text);
  const family = chooseFamily(page);
  if (!family) return undefined;

  const paths = probePaths.map(normalizePath);
  const served = new Map<string, { statuses: Record<string, number>; buckets: Record<string, number> }>();
  const isBusiness = ({ labels }: Sample): boolean => !isProbe(labels, paths);
  for (const { labels, value } of family.samples.filter(isBusiness)) {
    const operation = nameOperation(labels);
    const answers = served.getOrInsertComputed(operation, () => ({ statuses: {}, buckets: {} }));
    addTo(answers.statuses, findStatus(labels) as string, value);
  }

  const unitMs = family.histogram.includes('milliseconds') ? 1 : 1000;
  for (const { labels, value } of readBuckets(page, family).filter(isBusiness)) {
    const boundMs = Number(labels.le?.replace('+Inf', 'Infinity')) * unitMs;
    const buckets = served.get(nameOperation(labels))?.buckets;
    if (buckets && boundMs >= 0) addTo(buckets, String(boundMs), value);
  }

  const probes = sum(family.samples.filter((sample) => !isBusiness(sample)));
  const scrapes = sum(page.read('promhttp_metric_handler_requests_total'));
  return { origin: readOrigin(page, family), served, probes, scrapes };
}

/** Several metrics may count the same call, so only one is read. One with paths is the better, because it shows health checks apart. */
function chooseFamily(page: Page): Family | undefined {
  const families = FAMILIES.flatMap(([counter, histogram]) =>
    listPrefixes(page, counter).map((prefix) => ({
      counter: prefix + counter,
      histogram: prefix + histogram,
      samples: page.read(prefix + counter).filter(({ labels }) => findStatus(labels) !== undefined),
    })),
  );
  const usable = families.filter(({ samples }) => samples.length > 0);
  const hasRoutes = ({ samples }: Family): boolean => samples.some(({ labels }) => findRoute(labels));
  return usable.find(hasRoutes) ?? usable[0];
}

/** Returns what precedes `name` in the names of the page, such as `flask_` or nothing, the shortest first. */
function listPrefixes(page: Page, name: string): string[] {
  const mayHavePrefix = !VAGUE.test(name);
  const names = page.names.filter((other) => other === name || (mayHavePrefix && other.endsWith(`_${name}`)));
  const prefixes = names.map((other) => other.slice(0, -name.length));
  return prefixes.filter((prefix) => !OUTGOING.test(prefix)).sort((a, b) => a.length - b.length);
}

function readBuckets(page: Page, { histogram }: Family): Sample[] {
  const name = `${histogram}_bucket`;
  return page.countLines(name) > BUCKET_LINES_MAX ? [] : page.read(name);
}

/** Workers that were forked together may have the same start time. Python's client also tells when each series was created. */
function readOrigin(page: Page, { counter }: Family): string[] {
  const names = ['process_start_time_seconds', counter.replace(/_(?:total|count)$/, '_created')];
  return names.flatMap((name) => page.read(name, 1)).map(({ value }) => String(value));
}

function findLabel(labels: Labels, names: readonly string[]): string | undefined {
  return names.map((name) => labels[name]).find(Boolean);
}

const findMethod = (labels: Labels): string => findLabel(labels, METHOD_LABELS)?.toUpperCase() ?? 'GET';

const findRoute = (labels: Labels): string | undefined => findLabel(labels, ROUTE_LABELS);

/** A class of statuses, such as `5xx`, stands for its first. */
function findStatus(labels: Labels): string | undefined {
  const statuses = STATUS_LABELS.map((name) => labels[name]?.replace(/xx$/i, '00') ?? '');
  return statuses.find((status) => /^[1-5]\d\d$/.test(status));
}

const normalizePath = (path: string): string => path.replace(/\?.*/s, '').replace(/(?<=.)\/$/, '');

/** A handler's name, such as `prometheus-django-metrics`, is read as if its last word were a path. */
function isProbe(labels: Labels, paths: readonly string[]): boolean {
  const [method, route] = [findMethod(labels), findRoute(labels)];
  if (method === 'OPTIONS') return true;
  if (route === undefined || (method !== 'GET' && method !== 'HEAD')) return false;

  const path = route.includes('/') ? normalizePath(route) : `/${route.split(/[.:-]/).at(-1)}`;
  return paths.includes(path) || isCheck(`${method} ${path}`);
}

/** Some exporters have a series for each path that was requested, with its ids. */
function nameOperation(labels: Labels): string {
  const name = `${findMethod(labels)} ${toTemplate(findRoute(labels) ?? '')}`.trim();
  return name.replace(/[^ -~]/g, '?').slice(0, OPERATION_CHARS_MAX);
}

function addTo(counts: Record<string, number>, key: string, count: number): void {
  counts[key] = (counts[key] ?? 0) + count;
}

const sum = (samples: readonly Sample[]): number => samples.reduce((total, { value }) => total + value, 0);
