/** One request of every kind that a port serves or refuses, as bytes. */
import { HTTP2_PREFACE, http2Fields, http2Frame } from '../../../support/http2-frames.ts';

export type Request = {
  readonly name: string;
  readonly bytes: Buffer;
  /** A client that stays may keep this open for as long as it likes. */
  readonly lasts: boolean;
  readonly isHttp2: boolean;
};

/** The sweep stores a megabyte under `big`, and holds the lock and the election `held`. */
const [KEY, BIG, HELD] = ['key', 'big', 'held'].map((text) => btoa(text));
const WATCH = `{"create_request":{"key":"${KEY}"}}`;
export const UPGRADE = [
  'Connection: Upgrade',
  'Upgrade: websocket',
  'Sec-WebSocket-Version: 13',
  'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==',
];
const OWN_UPGRADE = [...UPGRADE, 'Sec-WebSocket-Protocol: watch.v1+json'];

export function http1(line: string, headers: readonly string[] = [], body = ''): string {
  const host = headers.some((each) => each.startsWith('Host:')) ? [] : ['Host: localhost'];
  const length = body === '' ? [] : [`Content-Length: ${body.length}`];
  return [`${line} HTTP/1.1`, ...host, ...headers, ...length, '', body].join('\r\n');
}

/** A short text frame with a mask of zeros. */
const frame = (text: string): string => `\x81${String.fromCharCode(128 + text.length)}\0\0\0\0${text}`;
/** A short field of protobuf that holds bytes. */
const field = (tag: number, bytes: string): string => String.fromCharCode(tag * 8 + 2, bytes.length) + bytes;

type Texts = Record<string, string>;

function ending(auth: readonly string[]): Texts {
  const ask = (line: string, headers: string[] = [], body = '') => http1(line, [...auth, ...headers], body);
  const range = `{"key":"${KEY}"}`;
  return {
    'no HTTP': 'hello\r\n\r\n',
    'a bad header': ask('GET /', ['no colon']),
    'long headers': ask('GET /', [`X: ${'x'.repeat(20_000)}`]),
    'a bad chunk': `${ask('POST /v3/watch', ['Transfer-Encoding: chunked'])}zz\r\n`,
    'no host': 'GET /health HTTP/1.1\r\n\r\n',
    'HTTP/1.0': 'GET /health HTTP/1.0\r\n\r\n',
    CONNECT: ask('CONNECT localhost:1'),
    'CONNECT with an upgrade': ask('CONNECT localhost:1', UPGRADE),
    'OPTIONS *': ask('OPTIONS *'),
    'a preflight': ask('OPTIONS /v1/kv', ['Origin: http://localhost']),
    'Expect 100': ask('POST /v3/kv/range', ['Expect: 100-continue'], range),
    'an unknown Expect': ask('POST /v3/kv/range', ['Expect: more'], range),
    h2c: ask('GET /version', ['Connection: Upgrade, HTTP2-Settings', 'Upgrade: h2c', 'HTTP2-Settings: ']),
    'a foreign origin': ask('POST /v3/kv/range', ['Origin: http://foreign.example'], range),
    'a foreign host': ask('POST /v1/put', ['Host: foreign.example'], '{}'),
    'an odd host': ask('POST /v1/put', ['Host: a b'], '{}'),
    'a bad token for /v3': http1('POST /v3/kv/range', ['Authorization: bad'], range),
    'an unknown path': ask('POST /nothing', [], '{}'),
    'an unknown call': ask('POST /v3/nothing', [], '{}'),
    'a bad path': ask('POST /v1/kv/%zz/../a', [], '{}'),
    'a wrong method': ask('PATCH /v1/status', [], '{}'),
    'HEAD of a /v3 stream': ask('HEAD /v3/watch'),
    'HEAD of a /v1 stream': ask('HEAD /v1/watch?key=a'),
    'too large for /v3': ask('POST /v3/kv/put', ['Content-Length: 99000000']),
    'too large for /v1': ask('PUT /v1/kv/a', ['Content-Length: 99000000']),
    'a static file': ask('GET /'),
    'the OpenAPI document': ask('GET /openapi.json'),
    metrics: ask('GET /metrics'),
    'a range': ask('POST /v3/kv/range', [], range),
    'a put': ask('PUT /v1/kv/other', [], 'x'.repeat(40_000)),
    'a GET with a body': ask('GET /v1/kv/key', [], 'x'.repeat(200_000)),
    'an upgrade of an unknown path': ask('GET /nothing', UPGRADE),
    'an upgrade from a foreign origin': ask('GET /v1/watch', [...UPGRADE, 'Origin: http://foreign.example']),
    'an upgrade without a key': ask('GET /v1/watch', UPGRADE.slice(0, 3)),
    'an upgrade by POST': ask('POST /v3/watch', UPGRADE, WATCH),
    'an upgrade with a long body': ask('POST /v3/watch', UPGRADE, 'x'.repeat(200_000)),
    'an upgrade with bad protocols': ask('GET /v1/watch', [...UPGRADE, 'Sec-WebSocket-Protocol: ,,']),
    'an upgrade of the health check': ask('GET /health', UPGRADE),
  };
}

function lasting(auth: readonly string[]): Texts {
  const ask = (line: string, headers: string[] = [], body = '') => http1(line, [...auth, ...headers], body);
  const subscribe = (selection: string) =>
    ask('GET /v1/watch', OWN_UPGRADE) +
    frame('{"t":"hello","v":1}') +
    frame(`{"t":"sub","id":"a","sel":${selection}}`);
  const held = `{"name":"${HELD}"}`;
  return {
    'a bad token': http1('GET /v1/watch?key=a', ['Authorization: Bearer bad']),
    'bad JSON': ask('POST /v3/watch', [], '{]'),
    renewals: ask('POST /v3/lease/keepalive', [], '{"ID":1}'),
    'a large range': ask('POST /v3/kv/range', [], `{"key":"${BIG}"}`),
    'a large value': ask('GET /v1/kv/big'),
    'a watch': ask('POST /v3/watch', [], WATCH),
    'a watch without requests': ask('POST /v3/watch'),
    'a watch with an open body': `${ask('POST /v3/watch', ['Transfer-Encoding: chunked'])}${WATCH.length.toString(16)}\r\n${WATCH}\r\n`,
    'a watch over HTTP/1.0': ask('POST /v3/watch', [], WATCH).replace('1.1', '1.0'),
    'a lock': ask('POST /v3/lock/lock', [], held),
    'a campaign': ask('POST /v3/election/campaign', [], held),
    'an observer': ask('POST /v3/election/observe', [], held),
    'a snapshot': ask('POST /v3/maintenance/snapshot', [], '{}'),
    'events of keys': ask('GET /v1/watch?prefix=b', ['Accept: text/event-stream']),
    'lines of a service': ask('GET /v1/watch?service=s&calls=true', ['Accept: application/x-ndjson']),
    'events of the cluster': ask('GET /v1/watch?cluster=true'),
    'a long poll of a key': ask('GET /v1/kv/key?wait=10m'),
    'HEAD of a long poll': ask('HEAD /v1/kv/key?wait=10m'),
    'a long poll of a prefix': ask('GET /v1/kv?prefix=k&wait=10m'),
    'a long poll of a service': ask('GET /v1/services/s/instances?wait=10m'),
    'a socket without a hello': ask('GET /v1/watch', OWN_UPGRADE),
    'a socket with parameters': ask('GET /v1/watch?key=a', OWN_UPGRADE),
    'a socket with a bad frame': `${ask('GET /v1/watch', OWN_UPGRADE)}\xff\xff`,
    'a socket for keys': subscribe('{"kv":{"prefix":"b"}}'),
    'a socket for a service': subscribe('{"service":{"name":"s","calls":true}}'),
    'a socket for the cluster': subscribe('{"cluster":{}}'),
    'a socket for a watch': ask('GET /v3/watch', UPGRADE) + frame(WATCH),
    'a socket for renewals': ask('GET /v3/lease/keepalive', UPGRADE) + frame('{"ID":1}'),
    'a socket for a lock': ask('GET /v3/lock/lock', UPGRADE) + frame(held),
    'a socket for a range': ask('GET /v3/kv/range', UPGRADE) + frame(`{"key":"${BIG}"}`),
    'a socket for a snapshot': ask('GET /v3/maintenance/snapshot', UPGRADE) + frame('{}'),
    'a socket for an unknown call': ask('GET /v3/nothing', UPGRADE),
  };
}

function overHttp2(token: string | undefined): Texts {
  const ask = (method: string, path: string, type: string, body: string, ends = true): string => {
    const fields: [string, string][] = [
      [':method', method],
      [':scheme', 'http'],
      [':path', path],
      [':authority', 'localhost'],
      ['content-type', type],
    ];
    if (token !== undefined)
      fields.push(['authorization', path.startsWith('/v1') ? `Bearer ${token}` : token]);
    return Buffer.concat([
      HTTP2_PREFACE,
      http2Frame(4, 0),
      http2Frame(1, 4, 1, http2Fields(fields)),
      http2Frame(0, Number(ends), 1, Buffer.from(body, 'latin1')),
    ]).toString('latin1');
  };
  const call = (path: string, message: string, ends = true) =>
    ask('POST', path, 'application/grpc', `\0\0\0\0${String.fromCharCode(message.length)}${message}`, ends);
  return {
    'a gRPC range': call('/etcdserverpb.KV/Range', field(1, 'big')),
    'an unknown gRPC call': call('/nothing/Nothing', '', false),
    'a gRPC watch': call('/etcdserverpb.Watch/Watch', field(1, field(1, 'key')), false),
    'gRPC renewals': call('/etcdserverpb.Lease/LeaseKeepAlive', '\x08\x01', false),
    'a gRPC snapshot': call('/etcdserverpb.Maintenance/Snapshot', ''),
    'a gRPC lock': call('/v3lockpb.Lock/Lock', field(1, 'held')),
    'a gRPC campaign': call('/v3electionpb.Election/Campaign', field(1, 'held')),
    'a gRPC observer': call('/v3electionpb.Election/Observe', field(1, 'held')),
    'a gRPC health watch': call('/grpc.health.v1.Health/Watch', ''),
    'a watch over HTTP/2': ask('POST', '/v3/watch', 'application/json', WATCH, false),
    'a lock over HTTP/2': ask('POST', '/v3/lock/lock', 'application/json', `{"name":"${HELD}"}`),
    'events over HTTP/2': ask('GET', '/v1/watch?prefix=b', 'text/plain', ''),
    'a long poll over HTTP/2': ask('GET', '/v1/kv/key?wait=10m', 'text/plain', ''),
    'an open put over HTTP/2': ask('PUT', '/v1/kv/other', 'text/plain', 'x', false),
  };
}

export function allRequests(token: string | undefined): Request[] {
  const auth = token === undefined ? [] : [`Authorization: Bearer ${token}`];
  const list = (texts: Texts, lasts: boolean, isHttp2: boolean) =>
    Object.entries(texts).map(([name, text]) => ({
      name,
      bytes: Buffer.from(text, 'latin1'),
      lasts,
      isHttp2,
    }));
  return [
    ...list(ending(auth), false, false),
    ...list(lasting(auth), true, false),
    ...list(overHttp2(token), true, true),
  ];
}

/** What a client may send behind a request without waiting for its response. */
export const BEHIND = {
  'a request': http1('GET /version'),
  'a watch': http1('POST /v3/watch', [], WATCH),
  'an upgrade': http1('GET /v3/watch', UPGRADE) + frame(WATCH),
  'a refused upgrade': http1('GET /nothing', UPGRADE),
  'a bad request': http1('GET /', ['no colon']),
  'a long request': http1('POST /v3/kv/range', [], ' '.repeat(300_000)),
  'a long request with an unknown Expect': http1('POST /', ['Expect: more'], ' '.repeat(300_000)),
  'a long request without a host': http1('POST /', [], ' '.repeat(300_000)).replace('Host:', 'X:'),
  'a long upgrade': http1('POST /v3/watch', UPGRADE, ' '.repeat(300_000)),
  'many requests': http1('GET /version').repeat(40) + http1('POST /v3/kv/range', [], ' '.repeat(100_000)),
} as const;

/** Requests whose response may be the last of its connection, so that one behind them is never answered. */
export const AHEAD: readonly string[] = [
  'GET /version HTTP/1.1\r\n\r\n',
  http1('GET /version', ['Expect: more']),
  http1('GET /version', ['Connection: close']),
  http1('POST /v3/lease/keepalive', ['Connection: keep-alive'], '{"ID":1}').replace('1.1', '1.0'),
];
