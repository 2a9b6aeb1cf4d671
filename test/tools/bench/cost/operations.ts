/** The writes of a registry, each in the cheapest way that its server offers: REST for Muster, and gRPC for etcd. */
import assert from 'node:assert/strict';
import { utf8 } from '@muster/base';
import { connectEtcd } from '@muster/etcd-client';
import { Client } from 'undici';
import { buildDocument, MUSTER, type Request, toPath, VALUE_BYTES } from '../registry/workload.ts';
import type { Node, Program } from '../servers.ts';

/** The operations in the order of an instance's life, and then a plain write. */
export const OPERATIONS = ['register', 'heartbeat', 'update', 'deregister', 'put'] as const;
export type Operation = (typeof OPERATIONS)[number];

/** One connection. An operation takes the number of an instance or a key, and rejects if the server refuses it. */
export type Connection = Record<Operation, (i: number) => Promise<unknown>> & { close(): unknown };

const TTL_SECONDS = 3600;
const CHANGE = { weight: 2 };

export const connect = ({ hasV1 }: Program, { url }: Node): Connection =>
  hasV1 ? connectToMuster(url) : connectToEtcd(url);

function connectToMuster(url: string): Connection {
  const client = new Client(url);
  const headers = { 'content-type': 'application/json' };
  const send = async ([method, path, body]: Request) => {
    const response = await client.request({ method, path, headers, body: JSON.stringify(body) });
    const text = await response.body.text();
    assert(response.statusCode < 300, `${method} ${path}: ${text}`);
  };

  return {
    register: (i) => send(MUSTER.register(i)[0] as Request),
    heartbeat: (i) => send(MUSTER.heartbeat(i)),
    update: (i) => send(['PATCH', toPath(i), CHANGE]),
    deregister: (i) => send(['DELETE', toPath(i)]),
    put: (i) => send(MUSTER.put(i)),
    close: () => client.destroy(),
  };
}

function connectToEtcd(url: string): Connection {
  const remote = connectEtcd({ endpoints: [url] });
  const etcd = remote.api;
  const toLease = (i: number) => BigInt(i + 1);
  const putInstance = (i: number, fields: object) =>
    etcd.put({ key: utf8(toPath(i)), value: utf8(JSON.stringify(fields)), lease: toLease(i) });

  return {
    async register(i) {
      await etcd.leaseGrant({ id: toLease(i), ttlSeconds: TTL_SECONDS });
      await putInstance(i, buildDocument(i));
    },
    heartbeat: (i) => etcd.leaseKeepAlive({ id: toLease(i) }),
    update: (i) => putInstance(i, { ...buildDocument(i), ...CHANGE }),
    deregister: (i) => etcd.leaseRevoke({ id: toLease(i) }),
    put: (i) => etcd.put({ key: utf8(`k${i}`), value: utf8('v'.repeat(VALUE_BYTES)) }),
    close: () => remote.close(),
  };
}
