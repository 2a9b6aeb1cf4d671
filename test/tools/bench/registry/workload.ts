/** The same work of a registry, as requests to Muster's `/v1` and to etcd's JSON API. All reads are linearizable. */

export type Request = readonly [method: string, path: string, body?: unknown];

/** Instances are numbered, and each run of this many is a service. */
export const PER_SERVICE = 100;
export const VALUE_BYTES = 256;

/** `lookup` and `pick` take the number of a service, and the others that of an instance or a key. */
export type Workload = {
  register(i: number): Request[];
  readonly services: Request;
} & Record<'heartbeat' | 'lookup' | 'pick' | 'put' | 'get', (i: number) => Request>;

export const base64 = (text: string): string => Buffer.from(text).toString('base64');

const service = (i: number) => `s${Math.floor(i / PER_SERVICE)}`;
const leaseId = (i: number) => (i + 1).toString(16);
export const toPath = (i: number) => `/v1/services/${service(i)}/instances/i${i}`;
export const buildDocument = (i: number) => ({
  address: `127.1.${(i >> 8) & 255}.${i & 255}`,
  port: 8000 + (i >> 16),
  zone: `z${i % 3}`,
  version: '1.2.3',
  tags: ['web', 'blue'],
  metadata: { team: 'shop', commit: 'a1b2c3d4' },
});

export const MUSTER: Workload = {
  register: (i) => [['PUT', toPath(i), { ...buildDocument(i), ttl: '1h', leaseId: leaseId(i) }]],
  heartbeat: (i) => ['POST', `${toPath(i)}/heartbeat`, { leaseId: leaseId(i) }],
  lookup: (i) => ['GET', `/v1/services/s${i}/instances`],
  pick: (i) => ['GET', `/v1/services/s${i}/pick`],
  services: ['GET', '/v1/services'],
  put: (i) => ['PUT', `/v1/kv/k${i}`, 'v'.repeat(VALUE_BYTES - '""'.length)],
  get: (i) => ['GET', `/v1/kv/k${i}`],
};

export const toEtcdKey = (i: number): string => `r/${service(i)}/i${i}`;
const key = (i: number) => base64(toEtcdKey(i));
const under = (prefix: string) => ({ key: base64(`${prefix}/`), range_end: base64(`${prefix}0`) });

export const ETCD: Workload = {
  register: (i) => [
    ['POST', '/v3/lease/grant', { ID: `${i + 1}`, TTL: '3600' }],
    [
      'POST',
      '/v3/kv/put',
      { key: key(i), value: base64(JSON.stringify(buildDocument(i))), lease: `${i + 1}` },
    ],
  ],
  heartbeat: (i) => ['POST', '/v3/lease/keepalive', { ID: `${i + 1}` }],
  lookup: (i) => ['POST', '/v3/kv/range', under(`r/s${i}`)],
  pick: (i) => ['POST', '/v3/kv/range', { key: key(i * PER_SERVICE) }],
  services: ['POST', '/v3/kv/range', { ...under('r'), keys_only: true }],
  put: (i) => ['POST', '/v3/kv/put', { key: base64(`k${i}`), value: base64('v'.repeat(VALUE_BYTES)) }],
  get: (i) => ['POST', '/v3/kv/range', { key: base64(`k${i}`) }],
};
