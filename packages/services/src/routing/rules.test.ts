import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeRoutes, parseRules } from './rules.ts';

const GOOD = { to: [{ version: '1' }] };

test('an error names its place', () => {
  const cases: [route: unknown, place: string][] = [
    [null, ''],
    [{}, '/to'],
    [{ to: [] }, '/to'],
    [{ to: [{ version: '1' }, { version: '1', weight: 2 }] }, '/to'],
    [{ to: [{ weight: 0 }] }, '/to'],
    [{ to: [{}, { version: 2 }] }, '/to/1/version'],
    [{ to: [{ weight: -1 }] }, '/to/0/weight'],
    [{ to: [{ lane: 'alice' }] }, '/to/0/lane'],
    [{ ...GOOD, path: '/' }, '/path'],
    [{ ...GOOD, pathPrefix: 'v2' }, '/pathPrefix'],
    [{ ...GOOD, pathPrefix: '/a?b' }, '/pathPrefix'],
    [{ ...GOOD, headers: { 'x-beta': 1 } }, '/headers/x-beta'],
    [{ ...GOOD, headers: { Host: 'a' } }, '/headers'],
    [{ ...GOOD, headers: { a: '1', A: '2' } }, '/headers'],
  ];
  for (const [route, place] of cases)
    assert.throws(() => parseRules({ routes: [GOOD, route] }), { field: `routes/1${place}` });
  assert.throws(() => parseRules([GOOD]), { field: 'rules' });
  assert.throws(() => parseRules({ routes: Array(33).fill(GOOD) }), { field: 'routes' });
});

test('affinity names one cookie or one header', () => {
  const parse = (affinity: unknown) => parseRules({ routes: [], affinity }).affinity;
  assert.deepEqual(parse({ cookie: 'JSESSIONID' }), { cookie: 'JSESSIONID' });
  assert.deepEqual(parse({ header: 'Mcp-Session-Id' }), { header: 'mcp-session-id' });
  for (const bad of [null, 'sid', {}, { cookie: 'a b' }, { cookie: 'a', header: 'b' }, { header: 'Baggage' }])
    assert.throws(() => parse(bad), { field: 'affinity' });
});

test('names of headers become lowercase, and a description gives the shares', () => {
  const { routes } = parseRules({
    routes: [
      { headers: { 'X-Beta': '1' }, pathPrefix: '/v2/', to: [{ version: '2' }] },
      { to: [{ weight: 3 }, { version: '2' }] },
    ],
  });
  assert.equal(describeRoutes(routes), '/v2/ x-beta=1 -> version=2; the rest 75 %, version=2 25 %');
});
