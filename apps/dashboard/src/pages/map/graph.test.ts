import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Call } from '@muster/contract';
import { assessServices } from '../services/trouble.ts';
import { DRAWN_MAX, drawnGraph, listEdges } from './graph.ts';
import { layOut, NODE_HEIGHT } from './layout.ts';
import { describeNodes, listTroubled } from './state.ts';

const call = (from: string, to: string, clients = 1): Call => ({ from, to, clients });
const row = { service: 'b', calls: 60, errors: 6, p50Ms: 1, p99Ms: 1, perSecond: 2 };
const graphOf = (calls: readonly Call[], ...first: string[]) => drawnGraph(listEdges(calls), first);
const many = (length: number, make: (i: number) => Call) => Array.from({ length }, (_, i) => make(i));

test('a program is not mistaken for the service of the same name', () => {
  const { nodes } = graphOf([
    { program: 'a', to: 'a', clients: 1 },
    { to: '*', clients: 1 },
  ]);
  assert.deepEqual(
    nodes.map(({ kind }) => kind),
    ['any', 'program', 'service', 'unnamed'],
  );
});

test('a large graph is cut to the same part, whatever the order and the counts', () => {
  const calls = many(5000, (i) => call(`s${i % 1000}`, `s${(i * 7 + Math.floor(i / 1000)) % 1000}`));
  const ids = (from: Call[]) => graphOf(from).edges.map(({ id }) => id);
  const { nodes, edges } = graphOf(calls);
  assert.ok(nodes.length === DRAWN_MAX.nodes && edges.length <= DRAWN_MAX.edges);
  assert.deepEqual(ids(calls.toReversed().map((one, clients) => ({ ...one, clients }))), ids(calls));
  assert.equal(
    graphOf(many(144, (i) => call(`s${i % 12}`, `s${Math.floor(i / 12)}`))).edges.length,
    DRAWN_MAX.edges,
  );
});

test('a crowd of callers does not hide what the chosen service calls', () => {
  const { nodes } = graphOf([...many(200, (i) => call(`s${i}`, 'hub')), call('hub', 'zebra')], 'hub');
  assert.ok(nodes.some(({ name }) => name === 'zebra'));
});

test('a service in trouble is drawn, however far from the crowd it is', () => {
  const { edges } = graphOf([...many(200, (i) => call(`s${i}`, 'hub')), call('x', 'sick')], 'sick');
  assert.ok(edges.some(({ to }) => to.name === 'sick'));
});

test('traffic joins the arrow of its caller, or gets its own', () => {
  const rows = [
    { ...row, caller: 'a' },
    { ...row, caller: 'a', isProgram: true },
    { ...row, caller: null },
    { ...row, service: 'elsewhere', caller: 'a' },
  ];
  const edges = listEdges([call('a', 'b', 3), call('b', 'c')], rows, 'b');
  assert.deepEqual(
    edges.map(({ from, to, clients, traffic }) => [from.id, to.name, clients, traffic]),
    [
      ['program a', 'b', 0, rows[1]],
      ['service a', 'b', 3, rows[0]],
      ['unnamed Unknown clients', 'b', 0, rows[2]],
      ['service b', 'c', 1, undefined],
    ],
  );
});

test('a service without instances is the worst trouble, and a failing version counts although callers avoid it', () => {
  const services = ['b', 'fine'].map((name) => ({ name, instances: 2, serving: 2, status: {}, health: {} }));
  const edges = listEdges([call('a', 'fine'), call('a', 'gone')], [{ ...row, caller: 'a', calls: 6000 }]);
  const rows = [{ ...row, problems: [{ by: 'version' as const, label: '2.0', failingShare: 1 }] }];
  const getState = describeNodes(
    assessServices(services, { rows, calls: [call('a', 'gone')], isComplete: true }),
  );
  assert.deepEqual(
    listTroubled(edges, getState).map((node) => `${node.name}: ${getState(node).text}`),
    ['gone: unavailable', 'b: 2.0 fails'],
  );
});

test('cycles, calls to itself and odd names are laid out, and no nodes overlap', () => {
  const calls = [
    call('a', 'b'),
    call('b', 'a'),
    call('b', 'b'),
    call('b', 'c'),
    call('c', 'a'),
    call('d', 'd'),
  ];
  const graph = graphOf([...calls, { program: '\u0001__proto__', to: 'constructor', clients: 1 }]);
  for (const isVertical of [false, true]) {
    const { boxes, lines, width, height } = layOut(graph, () => 150, isVertical);
    assert.equal(new Set([...lines.values()].map(({ path }) => path)).size, graph.edges.length);
    for (const { path } of lines.values()) assert.match(path, /^M[\d. C]+$/);
    for (const box of boxes.values()) {
      assert.ok(box.x >= 0 && box.x + 150 <= width && box.y >= 0 && box.y + NODE_HEIGHT <= height);
      const touching = [...boxes.values()].filter(
        ({ x, y }) => Math.abs(x - box.x) < 150 && Math.abs(y - box.y) < NODE_HEIGHT,
      );
      assert.deepEqual(touching, [box]);
    }
  }
});
