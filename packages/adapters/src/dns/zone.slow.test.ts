import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '@muster/admission';
import { Prng, utf8 } from '@muster/base';
import { type Credentials, Registry } from '@muster/registry';
import { AdapterFallbacks, type Network } from '@muster/registry/fallbacks';
import { instanceKey, servicesPrefix } from '@muster/services';
import {
  type Answer,
  type DecodedPacket,
  decode,
  encode,
  type Packet,
  type Question,
  type SrvAnswer,
} from 'dns-packet';
import { withUsers } from '../../../member/test/auth-harness.ts';
import { SimCluster } from '../../../member/test/sim-cluster.ts';
import { Zone } from './zone.ts';

type Asked = {
  readonly edns?: number;
  readonly isTcp?: boolean;
  readonly from?: string;
  readonly port?: number;
};
type Decoded = DecodedPacket & { rcode: string; questions: Question[] } & Record<Sections, Answer[]>;
type Sections = 'answers' | 'authorities' | 'additionals';

const opt = (fields: object) => ({ type: 'OPT', name: '.', ...fields }) as Answer;
const queryOf = (name: string, type: string, more: Packet = {}) =>
  encode({ id: 7, questions: [{ name, type: type as 'A' }], ...more });

/** Gives a record's data, and for SRV its weight, port and target. */
function textOf(record: Answer): string {
  if (record.type === 'SRV') return `${record.data.weight} ${record.data.port} ${record.data.target}`;
  return record.type === 'SOA' || record.type === 'OPT' ? record.type : String(record.data);
}

function read(bytes: Buffer) {
  const packet = decode(bytes) as Decoded;
  assert.equal(decode.bytes, bytes.length);
  const data = packet.answers.map(textOf);
  const isNoData = packet.rcode === 'NOERROR' && data.length === 0;
  return { ...packet, bytes, data, text: isNoData ? 'NODATA' : data.toSorted().join(', ') || packet.rcode };
}

async function setup(user?: Credentials) {
  const cluster = new SimCluster(3, 1);
  const member = await cluster.elect();
  const warnings: string[] = [];
  const log = { debug() {}, info() {}, error() {}, warn: (_: unknown, text: string) => warnings.push(text) };
  const context = { api: member.api, clock: cluster.clock, prng: new Prng(1), log };
  const registry = new Registry(context);
  const zone = new Zone({ ...context, registry, user, admit: (address) => address !== '10.6.6.6' });
  /** Writes each document as an instance whose id is its index. `service` may be `NAMESPACE/SERVICE`. */
  const put = async (service: string, ...documents: (string | object)[]) => {
    const [name = '', ns = 'default'] = service.split('/').reverse();
    const writes = documents.map((one, i) => {
      const value = utf8(JSON.stringify(typeof one === 'string' ? { url: `http://${one}` } : one));
      return member.api.put(
        { key: instanceKey({ ns, service: name, id: `i${i}` }), value },
        { internal: true },
      );
    });
    await cluster.wait(Promise.all(writes));
  };
  const start = (packet: Buffer, { isTcp, from = '10.9.9.9', port = 5353 }: Asked = {}) => {
    const sent: Buffer[] = [];
    const by = isTcp ? ({ transport: 'tcp' } as const) : ({ transport: 'udp', udpBytesMax: 1232 } as const);
    return {
      sent,
      waiting: zone.answer(packet, { address: from, port, ...by, send: (bytes) => sent.push(bytes) }),
    };
  };
  const send = async (packet: Buffer, asked?: Asked) => {
    const { sent, waiting } = start(packet, asked);
    if (waiting) await cluster.wait(waiting);
    assert.ok(sent.length <= 1);
    return sent[0];
  };
  const ask = async (name: string, type = 'A', asked: Asked = {}) => {
    const additionals = asked.edns === undefined ? [] : [opt({ udpPayloadSize: asked.edns })];
    return read((await send(queryOf(name, type, { additionals }), asked)) as Buffer);
  };
  /** Each key is a name and perhaps a type. */
  const expect = async (table: Record<string, string>) => {
    const got: Record<string, string> = {};
    for (const key of Object.keys(table)) got[key] = (await ask(...(key.split(' ') as [string]))).text;
    assert.deepEqual(got, table);
  };
  /** All expired instances run, and all host names have these addresses. */
  const addFallbacks = (addresses: readonly string[]) => {
    const probe: Network['probe'] = (_, done) => {
      const timer = cluster.clock.schedule(1, () => done('accepted'));
      return () => cluster.clock.cancel(timer);
    };
    const confirm: Network['confirm'] = (url, _, report) => probe(url, () => report(true));
    registry.cache.useOverlays(
      new AdapterFallbacks(context, registry, { probe, confirm, resolve: async () => addresses }),
    );
    return cluster.run(200);
  };
  return { addFallbacks, cluster, member, registry, zone, warnings, put, start, send, ask, expect };
}

const many = (count: number) => Array.from({ length: count }, (_, i) => `10.0.${i >> 8}.${i & 255}:8080`);

test('a service has A, AAAA and SRV records, and each instance has a target of its own that is answered', async () => {
  const { put, ask, expect } = await setup();
  await put('orders', '10.0.0.1:80', '10.0.0.1:81', '[fd00::1:2]:82');
  const v6 = 'fd000000000000000000000000010002-82.addr.muster';
  const srv = `256 80 10-0-0-1-80.addr.muster, 256 81 10-0-0-1-81.addr.muster, 256 82 ${v6}`;
  await expect({
    'orders.muster': '10.0.0.1',
    'orders.muster AAAA': 'fd00::1:2',
    'orders.muster ANY': '10.0.0.1',
    'orders.muster SRV': srv,
    '_orders._tcp.muster SRV': srv,
    '_orders._udp.muster ANY': srv,
    '_http._tcp.orders.muster SRV': srv,
    '_grpclb._tcp.orders.muster SRV': 'NXDOMAIN',
    '10-0-0-1-81.addr.muster': '10.0.0.1',
    '10-0-0-1-81.addr.muster AAAA': 'NODATA',
    [`${v6} AAAA`]: 'fd00::1:2',
    '10-0-0-256-81.addr.muster': 'NXDOMAIN',
  });
  const { answers, additionals, bytes, flag_aa, flag_ra } = await ask('orders.muster', 'SRV');
  assert.deepEqual([flag_aa, flag_ra], [true, false]);
  assert.deepEqual(additionals.map(textOf), ['10.0.0.1', '10.0.0.1', 'fd00::1:2']);
  for (const [i, { ttl, data }] of (answers as SrvAnswer[]).entries())
    assert.deepEqual([ttl, data.target], [0, additionals[i]?.name]);
  // RFC 2782 forbids compressing a target, and some resolvers refuse it.
  assert.ok(bytes.includes('\x00\x50\x0b10-0-0-1-80\x04addr\x06muster\x00'));
});

test('no instances is NXDOMAIN, a lacking type is NODATA, and both have an SOA that is not cached', async () => {
  const { put, ask } = await setup();
  const url = 'http://10.0.0.1';
  await put('orders', { url });
  await put('idle', { url, status: 'starting' }, { url, status: 'maintenance' }, { url, weight: 0 });
  for (const [name, type, text] of [
    ['orders.muster', 'AAAA', 'NODATA'],
    ['orders.muster', 'TXT', 'NODATA'],
    ['idle.muster', 'A', 'NXDOMAIN'],
    ['_idle._tcp.muster', 'SRV', 'NXDOMAIN'],
    ['unknown.muster', 'AAAA', 'NXDOMAIN'],
    ['*.muster', 'A', 'NXDOMAIN'],
    ['orders/i0.muster', 'A', 'NXDOMAIN'],
    ['orders.a/b._ns.muster', 'A', 'NXDOMAIN'],
  ] as const) {
    const response = await ask(name, type);
    const soa = response.authorities.map(
      (one) => one.type === 'SOA' && [one.name, one.ttl, one.data.minimum],
    );
    assert.deepEqual([name, response.text, soa], [name, text, [['muster', 0, 0]]]);
  }
});

test('tags and namespaces have marked labels, and a dotted name is a service as in the SDK', async () => {
  const { put, expect } = await setup();
  await put(
    'orders',
    { url: 'http://10.0.0.1', tags: ['Canary', 'v1.2'] },
    { url: 'http://10.0.0.2', tags: ['canary', 'env=prod'] },
    '10.0.0.3',
  );
  await put('canary.orders', '10.0.1.1');
  await put('staging/orders', { url: 'http://10.0.2.1', tags: ['canary'] }, '10.0.2.2');
  await put('prod.eu/orders', '10.0.3.1');
  await put('Test/orders', '10.0.4.1');
  await expect({
    'orders.canary._tag.muster': '10.0.0.1, 10.0.0.2',
    'orders.canary._tag.v1-2._tag.muster': '10.0.0.1',
    'orders.env=prod._tag.muster': '10.0.0.2',
    '_orders._tcp.other._tag.muster': 'NXDOMAIN',
    'canary.orders.muster': '10.0.1.1',
    '_canary.orders._tcp.muster SRV': '256 80 10-0-1-1-80.addr.muster',
    'orders.staging._ns.muster': '10.0.2.1, 10.0.2.2',
    'orders.sTAGing._NS.muster': '10.0.2.1, 10.0.2.2',
    'orders.staging.muster': 'NXDOMAIN',
    '_orders._tcp.canary._tag.staging._ns.muster SRV': '256 80 10-0-2-1-80.addr.muster',
    'orders.prod._ns.eu._ns.muster': '10.0.3.1',
    'orders.Test._ns.muster': '10.0.4.1',
  });
});

test('every name has a spelling without underscores, which many clients refuse', async () => {
  const { put, expect } = await setup();
  await put('orders', { url: 'http://10.0.0.1', tags: ['canary', 'blue_green'] }, '10.0.0.2');
  await put('staging/orders', { url: 'http://10.0.1.1', tags: ['canary'] }, '10.0.1.2');
  await put('prod.eu/orders', '10.0.2.1');
  await put('team_a/Order_Service-v2', '10.0.3.1');
  await put('a_b', '10.0.4.1');
  await put('a-b', '10.0.4.2');
  await put('c-d', '10.0.4.3');
  await put('price.tag', '10.0.5.1');
  await put('orders.staging.ns', '10.0.6.1');
  await expect({
    'orders.canary.tag.muster': '10.0.0.1',
    'orders.blue-green.tag.muster': '10.0.0.1',
    'orders.staging.NS.muster': '10.0.1.1, 10.0.1.2',
    '_orders._tcp.canary.tag.staging.ns.muster SRV': '256 80 10-0-1-1-80.addr.muster',
    'orders.prod.ns.eu.ns.muster': '10.0.2.1',
    'order-service-v2.team-a.ns.muster': '10.0.3.1',
    'a_b.muster': '10.0.4.1',
    'a-b.muster': '10.0.4.2',
    'c_d.muster': 'NXDOMAIN',
    'price.tag.muster': '10.0.5.1',
    'orders.staging.ns.default._ns.muster': '10.0.6.1',
  });
});

test('names ignore case, the question comes back as it was sent, and a long name goes on in the next label', async () => {
  const { cluster, put, ask, expect } = await setup();
  await expect({ 'order_service.muster': 'NXDOMAIN' });
  await put('Order_Service', '10.0.0.1');
  await put('pay', '10.0.0.2');
  await put('Pay', '10.0.0.3');
  await put(`L${'x'.repeat(99)}`, '10.0.0.4');
  await cluster.run(1000);
  await expect({
    'order_service.muster': '10.0.0.1',
    'oRDER_sERVICE.MuSTer': '10.0.0.1',
    'Pay.muster': '10.0.0.2',
    [`l${'x'.repeat(62)}.${'x'.repeat(37)}.muster`]: '10.0.0.4',
    [`_l${'x'.repeat(61)}.${'x'.repeat(38)}._tcp.muster SRV`]: '256 80 10-0-0-4-80.addr.muster',
    [`${'x'.repeat(37)}.muster`]: 'NODATA',
  });
  const { questions, answers } = await ask('pAy.mUSTER');
  assert.deepEqual([questions[0]?.name, answers[0]?.name], ['pAy.mUSTER', 'pAy.mUSTER']);
});

test('no name above one that has records is NXDOMAIN, at which a minimising resolver would stop', async () => {
  const { put, ask } = await setup();
  for (const service of ['api.Shop.eu', 'a.b/api.shop'])
    await put(service, { url: 'http://10.0.0.1', tags: ['t'] });
  await put('shop.eu', { url: 'http://10.0.0.2', status: 'down' });
  for (const name of [
    'api.shop.eu.muster',
    '_api.shop.eu._tcp.muster',
    '_http._tcp.api.shop.eu.muster',
    'api.shop.eu.t._tag.muster',
    '_api.shop._tcp.t._tag.a._ns.b._ns.muster',
    'api.shop.a._ns.b._ns.muster',
    'api.shop.t.tag.a.ns.b.ns.muster',
    '_api.shop.eu._tcp.t.tag.muster',
    '10-0-0-1-80.addr.muster',
  ]) {
    assert.equal((await ask(name)).text, '10.0.0.1', name);
    for (let above = name; above !== ''; above = above.replace(/^[^.]+\.?/, ''))
      assert.equal((await ask(above, 'NS')).rcode, 'NOERROR', above);
  }
});

test('the apex has SOA and NS, and other zones are refused', async () => {
  const { expect } = await setup();
  await expect({
    'muster SOA': 'SOA',
    'muster NS': 'muster',
    muster: 'NODATA',
    'example.com': 'REFUSED',
    notmuster: 'REFUSED',
    'muster.com': 'REFUSED',
    '. NS': 'REFUSED',
    '1.0.0.10.in-addr.arpa PTR': 'REFUSED',
    'muster AXFR': 'REFUSED',
    'muster IXFR': 'REFUSED',
  });
});

test('an odd instance spoils nothing, and a service of host names is an alias', async () => {
  const { put, ask, expect } = await setup();
  const odd = [`${'a'.repeat(64)}.example`, 'a!b.example', 'a..example', { nonsense: 1 }];
  await put('orders', 'localhost:81', '127.0.0.1:81', 'db.example.:82', { url: 'redis://10.0.0.2' }, ...odd);
  await put('db', 'a.example:5432', 'b.example:5432');
  await put('portless', { url: 'redis://10.0.0.2' });
  await expect({
    'orders.muster': '10.0.0.2, 127.0.0.1',
    'orders.muster AAAA': 'NODATA',
    'orders.muster SRV': '256 81 127-0-0-1-81.addr.muster, 256 82 db.example',
    'db.muster SRV': '256 5432 a.example, 256 5432 b.example',
    'portless.muster SRV': 'NODATA',
  });
  const aliases = [await ask('db.muster'), await ask('db.muster', 'AAAA')].flatMap(({ answers }) => answers);
  assert.deepEqual(aliases.map((one) => `${one.type} ${textOf(one)}`).sort(), [
    'CNAME a.example',
    'CNAME b.example',
  ]);
});

test('host names that the server has resolved give addresses, which share the weight', async () => {
  const { addFallbacks, put, expect } = await setup();
  await addFallbacks(['10.0.0.5', 'fd00::5']);
  await put('db', { url: 'tcp://db.test:5432', weight: 2 }, '10.0.0.6:5432');
  const v6 = 'fd000000000000000000000000000005-5432.addr.muster';
  await expect({
    'db.muster': '10.0.0.5, 10.0.0.6',
    'db.muster AAAA': 'fd00::5',
    'db.muster SRV': `256 5432 10-0-0-5-5432.addr.muster, 256 5432 10-0-0-6-5432.addr.muster, 256 5432 ${v6}`,
  });
});

test('a name falls back on expired, critical and draining instances in this order, also within a tag', async () => {
  const { cluster, member, addFallbacks, put, expect } = await setup();
  await addFallbacks([]);
  const kinds = [{}, {}, { health: 'critical' }, { status: 'draining' }, { status: 'starting' }];
  const tags = kinds.map((_, i) => `t${i}`);
  await put(
    'orders',
    ...kinds.map((kind, i) => ({ ...kind, url: `http://10.0.0.${i}`, tags: tags.slice(0, i + 1) })),
  );
  const { id: lease } = await cluster.wait(member.api.leaseGrant({ id: 0n, ttlSeconds: 60 }));
  const key = instanceKey({ ns: 'default', service: 'orders', id: 'i1' });
  await cluster.wait(member.api.put({ key, lease, ignoreValue: true }));
  await cluster.wait(member.api.leaseRevoke({ id: lease }));
  await expect({
    'orders.muster': '10.0.0.0',
    'orders.t1.tag.muster': '10.0.0.1',
    'orders.t2.tag.muster': '10.0.0.2',
    'orders.t3.tag.muster': '10.0.0.3',
    'orders.t4.tag.muster': 'NXDOMAIN',
  });
});

test('weights are multiples of 256, because HAProxy 2.6.12 divides them by that', async () => {
  const { put, ask } = await setup();
  for (const [weights, units] of [
    [
      [1, 10, 100],
      [1, 10, 100],
    ],
    [
      [0.1, 0.5],
      [51, 255],
    ],
    [
      [1, 200_000, 1_000_000],
      [1, 51, 255],
    ],
  ] as const) {
    await put(`w${weights[1]}`, ...weights.map((weight, i) => ({ url: `http://10.0.0.${i}`, weight })));
    const { answers } = await ask(`w${weights[1]}.muster`, 'SRV');
    assert.deepEqual(
      (answers as SrvAnswer[]).map(({ data }) => (data.weight ?? 0) / 256),
      units,
    );
  }
});

test('too many SRV records lose their addresses first, and then the same ones are sent with TC', async () => {
  const { put, ask } = await setup();
  await put('few', ...many(9));
  await put('orders', ...many(1600));
  const few = await ask('few.muster', 'SRV');
  assert.deepEqual([few.data.length, few.additionals.length, few.flag_tc], [9, 0, false]);
  for (const [asked, bytesMax] of [
    [{}, 512],
    [{ edns: 100 }, 512],
    [{ edns: 700 }, 700],
    [{ edns: 65_535 }, 1232],
    [{ isTcp: true, edns: 512 }, 65_535],
  ] as const) {
    const { bytes, flag_tc, data } = await ask('orders.muster', 'SRV', asked);
    assert.ok(
      flag_tc && bytes.length <= bytesMax && bytes.length > bytesMax - 50,
      `${bytes.length} of ${bytesMax}`,
    );
    assert.deepEqual((await ask('orders.muster', 'SRV', asked)).data, data);
  }
});

test('addresses take turns at the front; of too many, each socket keeps a part of its own, without TC', async () => {
  const { put, ask } = await setup();
  await put('orders', ...many(100));
  const [firsts, parts, all] = [new Set(), new Set(), new Set()];
  for (let i = 0; i < 30; i++) {
    const { data, text, flag_tc, bytes } = await ask('orders.muster');
    assert.ok(!flag_tc && bytes.length <= 512 && new Set(data).size === 30);
    firsts.add(data[0]);
    parts.add(text);
  }
  for (let i = 0; i < 30; i++)
    for (const one of (await ask('orders.muster', 'A', { from: `10.1.0.${i}` })).data) all.add(one);
  assert.deepEqual([firsts.size, parts.size, all.size], [30, 1, 100]);
  assert.equal(new Set((await ask('orders.muster', 'A', { isTcp: true })).data).size, 100);
});

test('all of too many addresses get through a forwarder, whether or not it changes its port', async () => {
  const { cluster, put, ask } = await setup();
  await put('orders', ...many(100));
  const [changing, fixed] = [new Set<string>(), new Set<string>()];
  for (let port = 40_000; port < 40_030; port++)
    for (const one of (await ask('orders.muster', 'A', { port })).data) changing.add(one);
  const added: number[] = [];
  for (let i = 0; i < 3; i++) {
    const before = fixed.size;
    for (const one of (await ask('orders.muster')).data) fixed.add(one);
    added.push(fixed.size - before);
    await cluster.run(10_000);
  }
  assert.deepEqual([changing.size, added], [100, [30, 1, 1]]);
});

test('what is not a plain query gets the code that says so, and a response gets nothing', async () => {
  const { send } = await setup();
  const question = { name: 'muster', type: 'SOA' } as const;
  const good = queryOf('muster', 'SOA', { additionals: [opt({})] });
  const codeOf = async (packet: Buffer) => {
    const bytes = await send(packet);
    return bytes && read(bytes).rcode;
  };
  assert.equal(await codeOf(queryOf('muster', 'SOA', { type: 'response' })), undefined);
  for (let size = 0; size < good.length; size++)
    assert.equal(await codeOf(good.subarray(0, size)), size < 12 ? undefined : 'FORMERR', `${size} bytes`);
  for (const [more, rcode] of [
    [{ questions: [] }, 'FORMERR'],
    [{ questions: [question, question] }, 'FORMERR'],
    [{ questions: [{ ...question, name: `${'a.'.repeat(124)}muster` }] }, 'FORMERR'],
    [{ questions: [{ ...question, name: `_${'a.'.repeat(123)}muster` }] }, 'NXDOMAIN'],
    [{ additionals: [opt({}), opt({})] }, 'FORMERR'],
    [{ flags: 5 << 11 }, 'NOTIMP'],
    [{ questions: [{ ...question, class: 'CH' }] }, 'REFUSED'],
    [{ additionals: [{ type: 'TXT', name: 'key', data: 'ignored' }] }, 'NOERROR'],
  ] as [Packet, string][])
    assert.equal(await codeOf(queryOf('muster', 'SOA', more)), rcode, JSON.stringify(more));
  const newer = queryOf('muster', 'SOA', { additionals: [opt({ ednsVersion: 1, flags: 0xffff })] });
  const { id, text, additionals } = read((await send(newer)) as Buffer);
  const { extendedRcode, ednsVersion, flags } = additionals[0] as Extract<Answer, { type: 'OPT' }>;
  assert.deepEqual([id, text, extendedRcode, ednsVersion, flags], [7, 'NODATA', 1, 0, 0x8000]);
});

test('without a quorum the last known state is answered, and what is not known is SERVFAIL', async () => {
  const { cluster, member, put, expect, warnings } = await setup();
  await put('orders', '10.0.0.1');
  await put('Pay', '10.0.0.2');
  await expect({ 'orders.muster': '10.0.0.1' });
  for (const other of cluster.members) if (other !== member) cluster.crash(other);
  await cluster.run(10_000);
  await expect({
    'pay.muster': '10.0.0.2',
    'orders.muster': '10.0.0.1',
    '_orders._tcp.muster': '10.0.0.1',
    'unknown.muster': 'SERVFAIL',
  });
  assert.deepEqual(warnings, ['a DNS query got SERVFAIL']);
});

test('a repeated question waits for nothing, and a change shows in the next answer', async () => {
  const { put, start, expect } = await setup();
  await put('orders', '10.0.0.1');
  await put('Pay', '10.0.0.1');
  const table = { 'orders.muster': '10.0.0.1', 'pay.muster': '10.0.0.1', 'none.muster': 'NXDOMAIN' };
  await expect(table);
  for (const name of Object.keys(table)) assert.equal(start(queryOf(name, 'A')).sent.length, 1, name);
  await put('orders', '10.0.0.2');
  await expect({ 'orders.muster': '10.0.0.2' });
});

test('a flood of new names waits within a bound, while its sender and others still get what is known', async () => {
  const { cluster, put, start, expect } = await setup();
  await put('orders', '10.0.0.1');
  await expect({ 'orders.muster': '10.0.0.1' });
  await put('orders', '10.0.0.2');
  const { capacity } = LIMITS.dnsQueries;
  const flood = Array.from({ length: capacity }, (_, i) => start(queryOf(`n${i % 50}.muster`, 'A')));
  const atOnce = (name: string) => read(start(queryOf(name, 'A')).sent[0] as Buffer).text;
  assert.deepEqual([atOnce('other.muster'), atOnce('orders.muster')], ['SERVFAIL', '10.0.0.1']);
  const other = start(queryOf('orders.muster', 'A'), { from: '10.8.8.8' });
  await cluster.wait(Promise.all([...flood, other].map(({ waiting }) => waiting)));
  assert.equal(read(other.sent[0] as Buffer).text, '10.0.0.2');
  await expect({ 'other.muster': 'NXDOMAIN' });
});

test('beyond the rate limit a datagram is dropped, and a query over TCP is refused', async () => {
  const { send, ask, zone } = await setup();
  assert.equal(await send(queryOf('muster', 'SOA'), { from: '10.6.6.6' }), undefined);
  assert.equal((await ask('muster', 'SOA', { from: '10.6.6.6', isTcp: true })).text, 'REFUSED');
  assert.deepEqual(zone.totals, { udp: {}, tcp: { REFUSED: 1 } });
});

test('with authentication on, queries see what --dns-user may read, and nothing without one', async () => {
  for (const [user, allowed] of [
    [undefined, 'REFUSED'],
    [{ user: 'ann', password: 'wrong' }, 'REFUSED'],
    [{ user: 'ann' }, '10.0.0.1'],
  ] as const) {
    const { cluster, put, expect, warnings } = await setup(user);
    for (const service of ['orders', 'Pay', 'secret']) await put(service, '10.0.0.1');
    const prefixes = ['orders', 'Pay'].map((name) => servicesPrefix('default', name));
    await withUsers(
      cluster,
      prefixes.map((prefix) => ['read', prefix, prefix.replace(/\/$/, '0')]),
    );
    await expect({
      'ORDERS.muster': allowed,
      'Pay.muster': allowed,
      'secret.muster': 'REFUSED',
      'none.muster': 'REFUSED',
    });
    assert.match(warnings.join('\n'), /^a DNS query was refused: .*--dns-user/m);
  }
});

test('a drain lingers if its service has been looked up', async () => {
  const { cluster, registry, put, ask } = await setup();
  await put('Orders', '10.0.0.1:80');
  await put('billing', '10.0.0.2:80');
  await ask('orders.muster');
  const linger = async (service: string) =>
    (await cluster.wait(registry.listObservers({ ns: 'default', service }, {}))).result.linger;
  assert.deepEqual([await linger('Orders'), await linger('billing')], [3, undefined]);
});
