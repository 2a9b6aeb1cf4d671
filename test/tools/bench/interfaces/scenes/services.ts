/** Listing, showing and draining, in one large service and among many small ones. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@muster/sdk';
import { stringify } from 'yaml';
import { buildDocument } from '../../registry/workload.ts';
import { admin, ctl, curl, follow, page, type Scene, sdk, sh, socket } from '../case.ts';
import { numbered, put, sendEach, times } from './requests.ts';

const SIZES = [100, 1000, 10_000];
const PER_SERVICE = 5;

const toId = (i: number) => numbered('i', i);
const toService = (i: number) => numbered('s', Math.floor(i / PER_SERVICE));
const lastId = (size: number) => toId(size - 1);
const lastService = (size: number) => toService(size - 1);

function register(url: string, service: string, i: number): Promise<void> {
  const document = { ...buildDocument(i), version: `1.${i % 4}.0`, ttl: '1h' };
  return put(url, `/v1/services/${service}/instances/${toId(i)}`, JSON.stringify(document));
}

const INSTANCES = curl('/v1/services/shop/instances');
const WATCH = follow(curl('/v1/watch?service=shop&snapshot=true'));
const SERVICES = curl('/v1/services');
const drainByCurl = (service: string, id: string) =>
  curl(`/v1/services/${service}/instances/${id}`, `-X PATCH --json '{"status":"draining"}'`);
const drainBySdk = (service: string, id: string) =>
  admin(`overrideInstance({ service: '${service}', id: '${id}' }, { status: 'draining' })`);

const ONE_SERVICE: Scene = {
  name: 'instances of one service',
  sizes: SIZES,
  prepare: ({ url, size }) => sendEach(size, (i) => register(url, 'shop', i)),
  cases: [
    ['show', 'REST', INSTANCES, lastId],
    ['show', 'WebSocket', socket({ sel: { service: { name: 'shop' } }, snapshot: true }), lastId, WATCH],
    ['show', 'SDK', sdk(`print((await muster.services.discover('shop')).instances)`), lastId, INSTANCES],
    ['show', 'command', ctl('service show shop'), lastId, INSTANCES],
    ['show', 'console', page('#/services/shop'), toId(0)],
    ['list', 'command', ctl('service list'), 'shop', SERVICES],
    ['list', 'console', page('#/services'), 'shop'],
    ['status', 'command', ctl('service status shop'), lastId],
    ['pick', 'command', ctl('service pick shop'), '127.1.', curl('/v1/services/shop/pick')],
    ['explain', 'command', ctl('service explain shop'), toId(0)],
    ['watch', 'REST', WATCH, lastId],
    ['watch', 'command', follow(ctl('service watch shop')), lastId, WATCH],
    ['drain', 'REST', drainByCurl('shop', toId(1)), 'draining'],
    ['drain', 'SDK', drainBySdk('shop', toId(2)), 'draining'],
    ['drain', 'command', ctl(`service drain shop ${toId(3)}`), 'draining', drainByCurl('shop', toId(4))],
  ],
};

const BY_PREFIX = curl('/v1/instances?service=s0*');
const WATCH_BY_PREFIX = follow(curl('/v1/watch?service=s0*&snapshot=true'));
const LIST_BY_PREFIX = curl('/v1/services?prefix=s0');

const MANY_SERVICES: Scene = {
  name: 'instances of many services',
  sizes: SIZES,
  prepare: ({ url, size }) => sendEach(size, (i) => register(url, toService(i), i)),
  cases: [
    ['list', 'REST', SERVICES, lastService],
    ['list', 'WebSocket', socket({ sel: { service: { name: '*' } }, snapshot: true }), lastService],
    ['list', 'SDK', sdk('print(await muster.services.names())'), lastService, SERVICES],
    ['list', 'command', ctl('service list'), lastService, SERVICES],
    ['list', 'console', page('#/services'), toService(0)],
    ['list by prefix', 'REST', LIST_BY_PREFIX, lastService],
    ['list by prefix', 'SDK', admin(`listServices({ prefix: 's0' })`), lastService, LIST_BY_PREFIX],
    ['list by prefix', 'command', ctl(`service list 's0*'`), lastService, LIST_BY_PREFIX],
    ['discover by prefix', 'REST', BY_PREFIX, lastId],
    [
      'discover by prefix',
      'WebSocket',
      socket({ sel: { service: { name: 's0*' } }, snapshot: true }),
      lastId,
      WATCH_BY_PREFIX,
    ],
    [
      'discover by prefix',
      'SDK',
      sdk(`print((await muster.services.discover('s0*')).instances)`),
      lastId,
      BY_PREFIX,
    ],
    ['watch by prefix', 'REST', WATCH_BY_PREFIX, lastId],
    ['watch by prefix', 'command', follow(ctl(`service watch 's0*'`)), lastId, WATCH_BY_PREFIX],
    ['status', 'command', ctl('service status'), lastService],
    ['events', 'command', ctl('events'), 'registered', curl('/v1/events')],
    ['events', 'console', page('#/history'), 'registered'],
    ['show', 'command', ctl(`service show ${toService(0)}`), toId(0)],
    ['drain', 'command', ctl(`service drain ${toService(0)} ${toId(0)}`), 'draining'],
  ],
};

const CALLEES = 10;

/** Each service is a client that follows some of the others. */
const CALLERS: Scene = {
  name: 'callers',
  sizes: [30, 300],
  prepare: ({ url, size, clients }) =>
    sendEach(size, async (i) => {
      const client = connect({ endpoints: url, logger: { info() {}, warn() {} } });
      clients.push(client);
      await client.services.register({
        ...buildDocument(i),
        name: numbered('s', i),
        id: toId(i),
        ttl: '1h',
        shutdown: false,
      });
      // All follow the first service.
      for (let k = 0; k < CALLEES; k++) await client.services.discover(numbered('s', (k * (i + 1)) % size));
    }),
  cases: [
    ['map', 'REST', curl('/v1/calls'), (size) => numbered('s', size - 1)],
    ['map', 'console', page('#/map'), toService(0)],
    ['show', 'console', page(`#/services/${toService(0)}`), toService(PER_SERVICE)],
    ['status', 'command', ctl('service status'), (size) => numbered('s', size - 1)],
    ['drain', 'command', ctl(`service drain ${toService(0)} ${toId(0)}`), 'draining'],
  ],
};

const FILE_OF_INSTANCES: Scene = {
  name: 'instances in a file',
  sizes: [200, 2000],
  async prepare({ folder, size }) {
    const instances = Object.fromEntries(times(size, (i) => [toId(i), buildDocument(i)]));
    writeFileSync(join(folder, 'services.yaml'), stringify({ services: { shop: instances } }));
  },
  cases: [['apply', 'command', sh('musterd ctl service apply --prune services.yaml'), lastId]],
};

export const SERVICE_SCENES = [ONE_SERVICE, MANY_SERVICES, CALLERS, FILE_OF_INSTANCES];
