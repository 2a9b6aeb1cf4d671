/** REST, the SDK and the commands take the same fields and filters, and refuse a bad value with the same sentence. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, type TestContext, test } from 'node:test';
import type { Instance, InstanceList, Problem } from '@muster/contract';
import { connect } from '@muster/sdk';
import { connect as connectInPage } from '@muster/sdk/browser';
import { formatVariable, INSTANCE_FILTERS, type InstanceField, REGISTRATION_FIELDS } from '@muster/services';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { sampleCases } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

type Values = Record<string, unknown>;

/** A good and a bad value for each field. The compiler asks for the case of a new one. */
const FIELDS: Record<keyof typeof REGISTRATION_FIELDS, [good: unknown, bad: unknown]> = {
  namespace: ['staging', 'a/b'],
  id: ['one', '-one'],
  url: ['https://orders.example:8443', 'localhost:80'],
  address: ['10.0.0.7', '0.0.0.0'],
  port: [8443, 70_000],
  version: ['2.10', 'v'.repeat(65)],
  zone: ['eu-1', 'z'.repeat(129)],
  lane: ['alice', 'Alice'],
  weight: [0.5, -1],
  tags: [['canary', 'rule=Host(`a`,`b`)'], ['t'.repeat(2049)]],
  metadata: [{ team: 'blue', note: 'a,b', shard: '7' }, { team: true }],
  status: ['maintenance', 'UP'],
  health: ['warning', 'fine'],
  healthReason: ['its disk is full', 'r'.repeat(501)],
  load: [12, 'high'],
  loadProbes: [true, 'yes'],
  warmup: ['2m', '25h'],
  ttl: ['1m', '1s'],
  permanent: [true, 'yes'],
  check: [
    {
      http: '/ill',
      headers: { Host: 'shop.example', 'X-Key': '007' },
      interval: '2s',
      timeout: '1s',
      failures: 1,
      passes: 4,
    },
    { http: '/', every: '5s' },
  ],
};
/** For each filter: a value that the good fields pass, fields that do not pass it, and a bad value. */
const FILTERS: Record<keyof typeof INSTANCE_FILTERS, [good: unknown, failing: Values, bad: unknown]> = {
  status: [['down', 'maintenance'], { status: 'up' }, ['UP']],
  health: [['warning'], { health: 'passing' }, ['fine']],
  zone: ['eu-1', { zone: 'eu-2' }, ''],
  cluster: ['local', {}, 'EU'],
  version: ['^2.9', { version: '3.0' }, '>=2'],
  tag: [FIELDS.tags[0], { tags: ['canary'] }, ['']],
  metadata: [{ note: 'a,b', shard: '7' }, { metadata: { note: 'a,b' } }, { team: true }],
};

const pickGood = (cases: Record<string, unknown[]>): Values =>
  Object.fromEntries(Object.entries(cases).map(([name, [good]]) => [name, good]));
// A permanent instance has no ttl, a check decides the health, and no filter finds an instance in a lane.
const { permanent, check, lane, ...LEASED } = pickGood(FIELDS);
const { namespace, id } = LEASED as { namespace: string; id: string };
const PERMANENT = { namespace, id, url: LEASED.url, permanent, check };
const PROGRAM = `console.log('started');
  http.createServer((request, response) => response.writeHead(request.url + request.headers.host + request.headers['x-key'] === '/illshop.example007' ? 503 : 200).end()).listen(process.env.PORT)`;
const START_MS = 60_000;

let cluster: MusterCluster;
let endpoints: string;
before(async () => {
  cluster = await startMuster(1, { flags: ['--allow-lanes'] });
  [endpoints = ''] = cluster.endpoints;
});
after(() => cluster?.close());

function toItems(value: unknown): string[] {
  if (typeof value !== 'object') return [String(value)];
  return Array.isArray(value)
    ? value
    : Object.entries(value as Values).flatMap(([name, one]) =>
        one === true
          ? name
          : toItems(one).map((item) => `${name}${typeof one === 'object' ? '.' : '='}${item}`),
      );
}

const toFlags = (fields: Record<string, InstanceField>, values: Values) =>
  Object.entries(values).flatMap(([name, value]) =>
    toItems(value).map((item) => `--${fields[name]?.flag ?? name}=${item}`),
  );

const toVariables = (values: Values) =>
  Object.fromEntries(
    Object.entries(values).map(([name, value]) => [
      formatVariable(name, REGISTRATION_FIELDS[name as keyof typeof FIELDS]),
      toItems(value)
        .map((item) => item.replaceAll(',', '\\,'))
        .join(),
    ]),
  );

const toQuery = (filter: Values) =>
  new URLSearchParams(
    Object.entries(filter).flatMap(([name, value]) =>
      toItems(value).map((item): [string, string] => [name === 'metadata' ? 'meta' : name, item]),
    ),
  );

function start(t: TestContext, args: readonly string[], env: Values = {}): Child {
  const child = new Child(process.execPath, [MUSTERD, ...args], {
    env: { MUSTER_ENDPOINTS: endpoints, ...env },
  });
  t.after(() => child.stop('SIGINT'));
  return child;
}

/** Resolves with the output once that matches. Rejects with the output if the command fails before that. */
async function awaitOutput(child: Child, expected: RegExp): Promise<string> {
  const closed = new Promise((resolve) => child.process.once('close', resolve));
  await child
    .ready(async () => assert.match(child.output, expected), START_MS)
    .catch(async () => {
      if (child.process.exitCode !== null) await closed;
      if (!expected.test(child.output)) throw new Error(child.output.replace(/^Error: /, '').trimEnd());
    });
  return child.output;
}

async function ask<T>(path: string, init?: RequestInit): Promise<T> {
  const response = await fetch(`${endpoints}/v1/${path}`, init);
  if (!response.ok) throw new Error(((await response.json()) as Problem).detail);
  return (await response.json()) as T;
}

const list = async (name: string, filter: Values = {}) =>
  (await ask<InstanceList>(`services/${name}/instances?ns=${namespace}&${toQuery(filter)}`)).instances;

function openClient(t: TestContext, options: Values) {
  const client = connect({ endpoints, ...options });
  t.after(() => client.close());
  return client;
}

/** Sets variables of this process for as long as `work` takes. */
async function withVariables<T>(variables: Values, work: () => Promise<T>): Promise<T> {
  Object.assign(process.env, variables);
  try {
    return await work();
  } finally {
    for (const name of Object.keys(variables)) delete process.env[name];
  }
}

async function run(t: TestContext, name: string, flags: readonly string[], env?: Values): Promise<string> {
  const [port] = await freePorts(1);
  const args = ['run', name, `--listen-port=${port}`, ...flags, '--', process.execPath, '-e', PROGRAM];
  return awaitOutput(start(t, args, env), /is registered at|once its check passes/);
}

const REGISTER: Record<string, (t: TestContext, name: string, values: Values) => Promise<unknown>> = {
  rest: (_, name, { namespace, id, ...body }) =>
    ask(`services/${name}/instances/${id}?ns=${namespace}`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    }),
  sdk: async (t, name, { namespace, ...fields }) =>
    openClient(t, { namespace }).services.register({ name, ...fields }),
  'sdk-variables': (t, name, values) =>
    withVariables(toVariables(values), async () => openClient(t, {}).services.register({ name })),
  run: (t, name, values) => run(t, name, toFlags(REGISTRATION_FIELDS, values)),
  'run-variables': (t, name, values) => run(t, name, [], toVariables(values)),
  ctl: (t, name, values) =>
    awaitOutput(
      start(t, ['ctl', 'service', 'register', name, ...toFlags(REGISTRATION_FIELDS, values)]),
      /is registered/,
    ),
  'ctl-variables': (t, name, values) =>
    awaitOutput(start(t, ['ctl', 'service', 'register', name], toVariables(values)), /is registered/),
};

const lookUp = (words: string) => async (t: TestContext, name: string, filter: Values) => {
  const args = [...words.split(' '), name, `--namespace=${namespace}`, ...toFlags(INSTANCE_FILTERS, filter)];
  return (await awaitOutput(start(t, args), /https:.*\n/)).match(/https:[^\s,]+/g);
};

/** Each resolves with the URLs that it has found. */
const LOOK_UP: Record<string, (t: TestContext, name: string, filter: Values) => Promise<unknown>> = {
  rest: async (_, name, filter) => (await list(name, filter)).map(({ url }) => url),
  async stream(_, name, filter) {
    const response = await fetch(
      `${endpoints}/v1/watch?service=${name}&ns=${namespace}&snapshot&${toQuery(filter)}`,
    );
    if (!response.ok) throw new Error(((await response.json()) as Problem).detail);
    let text = '';
    for await (const chunk of response.body ?? []) if (/"snap".*\n/.test((text += Buffer.from(chunk)))) break;
    return text.match(/https:[^"]+/g);
  },
  sdk: async (t, name, filter) =>
    (await openClient(t, { namespace }).services.discover(name, filter)).all.map(({ url }) => url),
  async page(_, name, filter) {
    await using client = connectInPage({ endpoints, namespace });
    // A page leaves the checking to the registry, which also says where the value was.
    const view = await client.services.discover(name, filter).catch((error) => {
      throw new Error(error.message.replace('Bad request: frame /sel/service/', ''));
    });
    return view.all.map(({ url }) => url);
  },
  url: lookUp('url'),
  'ctl show': lookUp('ctl service show'),
  'ctl pick': lookUp('ctl service pick'),
  'ctl watch': lookUp('ctl service watch'),
};

/** Registers for each filter an instance that fails only that one, and that a random pick would prefer. */
async function addDecoys(t: TestContext, name: string): Promise<void> {
  for (const [id, [, failing]] of Object.entries(FILTERS))
    await REGISTER.rest?.(t, name, {
      ...LEASED,
      ...failing,
      id,
      ttl: '1h',
      url: `https://${id}`,
      weight: 1_000_000,
    });
  // Only an importer writes this field.
  await using client = connect({ endpoints });
  await client.kv.update(`/muster/${namespace}/services/${name}/cluster`, (text) =>
    text?.replace('{', '{"cluster":"eu",'),
  );
}

const readRefusal = (attempt: Promise<unknown> | undefined) =>
  attempt?.then(
    () => 'accepted',
    (error: Error) => error.message,
  );

describe('every field is registered', () => {
  for (const [way, register] of Object.entries(REGISTER)) {
    test(`through ${way}`, async (t) => {
      await register(t, way, LEASED);
      const { namespace: _, ...expected } = { ...LEASED, ttl: 60, warmup: 120 } as Values;
      const show = (one: Instance) =>
        Object.fromEntries(Object.keys(expected).map((name) => [name, (one as Values)[name]]));
      await until(async () => (await list(way))[0]?.health === LEASED.health);
      assert.deepEqual((await list(way, pickGood(FILTERS))).map(show), [expected]);

      await register(t, `${way}-permanent`, PERMANENT);
      await until(async () => (await list(`${way}-permanent`))[0]?.health === 'critical');
      const [stored] = await list(`${way}-permanent`);
      // `run` probes its program itself, and has found it ill.
      const shown = { ...(check as Values), headers: { Host: '(hidden)', 'X-Key': '(hidden)' } };
      assert.deepEqual(
        [stored?.permanent, stored?.leaseId, stored?.check],
        [true, undefined, way.startsWith('run') ? undefined : shown],
      );

      await register(t, `${way}-lane`, { namespace, id, url: LEASED.url, lane });
      const [inLane] = await list(`${way}-lane`, { lane });
      assert.deepEqual([inLane?.lane, await list(`${way}-lane`)], [lane, []]);
    });
  }
});

test('every filter applies in every kind of lookup', async (t) => {
  await REGISTER.rest?.(t, 'filtered', { ...LEASED, ttl: '1h' });
  await addDecoys(t, 'filtered');
  for (const [way, find] of Object.entries(LOOK_UP))
    assert.deepEqual(await find(t, 'filtered', pickGood(FILTERS)), [LEASED.url], way);
  for (const [name, [good]] of Object.entries(FILTERS)) {
    const others = ['one', ...Object.keys(FILTERS)].filter((other) => other !== name).sort();
    assert.deepEqual(
      (await list('filtered', { [name]: good })).map((one) => one.id),
      others,
    );
  }
});

test('a cacheFile keeps views apart that differ in any filter', async (t) => {
  await addDecoys(t, 'cached');
  const cacheFile = join(temporaryDirectory('vocabulary'), 'cache.json');
  const discoverEach = async (options: Values) => {
    await using client = connect({
      endpoints,
      namespace,
      cacheFile,
      logger: { info() {}, warn() {} },
      ...options,
    });
    const views = Object.entries(FILTERS).map(([name, [good]]) =>
      client.services.discover('cached', { [name]: good }),
    );
    return (await Promise.all(views)).map((view) => view.all.map((one) => one.id));
  };
  const live = await discoverEach({});
  assert.equal(new Set(live.map(String)).size, live.length);
  assert.deepEqual(await discoverEach({ endpoints: '127.0.0.1:1' }), live);
});

describe('a bad value gets the same sentence everywhere', () => {
  const mistakes: [string, Values][] = [
    ...Object.entries(FIELDS).map(([name, [, bad]]): [string, Values] => [name, { [name]: bad }]),
    ['permanent', { permanent: true, ttl: '5s' }],
    ['check.interval', { check: { tcp: true, interval: '2h' } }],
  ];
  for (const [name, values] of sampleCases(mistakes)) {
    test(`for the fields ${JSON.stringify(values).slice(0, 50)}, which register nothing`, async (t) => {
      const all = { namespace, id, url: LEASED.url, ...values };
      const sentence = await readRefusal(REGISTER.rest?.(t, 'refused', all));
      assert.match(sentence ?? '', new RegExp(`^${name}: expected `));
      // The whole output of `run` is compared, and its program would have printed a line.
      for (const way of ['sdk', 'sdk-variables', 'run', 'ctl']) {
        const refusal = await readRefusal(REGISTER[way]?.(t, 'refused', all));
        const source =
          way === 'sdk-variables' && sentence?.includes(', got ')
            ? ` from ${Object.keys(toVariables(values))}`
            : '';
        assert.equal(refusal, sentence + source, way);
      }
      assert.deepEqual(await list('refused'), []);
    });
  }
  for (const [name, [, , bad]] of sampleCases(Object.entries(FILTERS))) {
    test(`for the filter ${name}`, async (t) => {
      const sentence = await readRefusal(list('refused', { [name]: bad }));
      assert.match(sentence ?? '', new RegExp(`^${name}: expected `));
      for (const way of ['stream', 'sdk', 'page', 'url', 'ctl show'])
        assert.equal(await readRefusal(LOOK_UP[way]?.(t, 'refused', { [name]: bad })), sentence, way);
    });
  }
});
