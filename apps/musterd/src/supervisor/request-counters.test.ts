/**
 * The scrapes come from the programs in `test/tools/foreign/metrics`, with SHOP_MODE=broken, and have been cut down to the metrics of requests.
 * Each program had answered `/`, six items, `/relay`, three health checks and three scrapes. Where `/relay` exists, it asks for a seventh item.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { ProcessCounters } from '@muster/supervisor';
import { readCounters } from './request-counters.ts';

function read(exporter: string, probePaths: readonly string[] = []): ProcessCounters | undefined {
  const text = readFileSync(new URL(`../../test/scrapes/${exporter}.prom`, import.meta.url), 'utf8');
  return readCounters(text, probePaths);
}

function listStatuses(counters: ProcessCounters | undefined): object | undefined {
  return counters && Object.fromEntries([...counters.served].map(([name, { statuses }]) => [name, statuses]));
}

const ANSWERS = {
  micrometer: { 'GET /items/{id}': { 500: 7 }, 'GET /relay': { 500: 1 }, 'GET /{id}': { 404: 1 } },
  'opentelemetry-go': { 'GET /items/{id}': { 500: 7 }, 'GET /relay': { 200: 1 }, GET: { 404: 1 } },
  'opentelemetry-python': { 'GET /items/{id}': { 500: 6 }, GET: { 404: 2 } },
  'flask-exporter': { 'GET /items/{id}': { 500: 6 }, 'GET /': { 404: 1 }, 'GET /relay': { 404: 1 } },
  'fastapi-instrumentator': { 'GET /items/{id}': { 500: 6 }, 'GET none': { 400: 2 } },
  'starlette-exporter': { 'GET /items/{id}': { 500: 6 } },
  'django-prometheus': { 'GET django_shop.item': { 500: 6 }, 'GET <unnamed view>': { 404: 2 } },
};

for (const [exporter, answers] of Object.entries(ANSWERS))
  test(`${exporter}: each answer counts once, without outgoing calls, health checks and scrapes`, () => {
    assert.deepEqual(listStatuses(read(exporter)), answers);
  });

test('promhttp: a counter without paths has all answers, and the scrapes are known apart', () => {
  const counters = read('promhttp');
  assert.deepEqual(listStatuses(counters), { GET: { 200: 7, 404: 1, 500: 7 } });
  assert.deepEqual([counters?.scrapes, counters?.probes], [3, 0]);
});

test("promhttp's own counter, counters of outgoing calls and pages that are no metrics count nothing", () => {
  assert.equal(read('promhttp-bare'), undefined);
  for (const text of [
    'client_http_requests_total{code="200"} 1',
    'github_api_requests_total{code="200"} 1',
    'http_client_requests_seconds_count{status="200"} 1',
    'http_requests_total{method="GET"} 1',
    'http_requests_total{code="200"} NaN',
    'http_requests_total{code=200} 1',
    '<html>',
  ])
    assert.equal(readCounters(text, []), undefined, text);
});

test("the path of the instance's own health check is no business, and a path that only resembles one is", () => {
  assert.equal(read('micrometer', ['/relay/?deep'])?.served.has('GET /relay'), false);

  const paths = ['/patients/{id}/health', '/healthcare', '/reports/metrics'];
  const text = paths.map((path) => `shop_http_requests_total{code="200",path="${path}",} 1.0`).join('\n');
  assert.equal(readCounters(text, [])?.served.size, paths.length);
});

test('the buckets are in milliseconds, whatever the unit of the histogram', () => {
  const listBounds = (exporter: string) =>
    Object.keys(read(exporter)?.served.get('GET /items/{id}')?.buckets ?? {});
  assert.deepEqual(listBounds('fastapi-instrumentator'), ['100', '500', '1000', 'Infinity']);
  assert.deepEqual(listBounds('opentelemetry-python').slice(0, 4), ['0', '5', '10', '25']);
  assert.deepEqual(listBounds('micrometer'), []);
});

test('a process is known by its start, and in Python by the creation of its first series too', () => {
  assert.deepEqual(read('micrometer')?.origin, ['1799502936.235']);
  assert.deepEqual(read('django-prometheus')?.origin, ['1799502956.29', '1799502957.7639184']);
});
