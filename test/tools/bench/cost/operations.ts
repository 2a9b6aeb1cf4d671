/** The writes of a registry, each in the cheapest way that its server offers: REST and the WebSocket for Muster, and gRPC for etcd. */
import assert from 'node:assert/strict';
import { create, type DescMessage, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { utf8 } from '@muster/base';
import { Client } from 'undici';
import {
  LeaseGrantRequestSchema,
  LeaseKeepAliveRequestSchema,
  LeaseKeepAliveResponseSchema,
  LeaseRevokeRequestSchema,
  PutRequestSchema,
} from '../../../../packages/etcd/src/gen/rpc_pb.js';
import { buildDocument, MUSTER, type Request, toEtcdKey, toPath, VALUE_BYTES } from '../registry/workload.ts';
import type { Node, Program } from '../servers.ts';
import { GrpcConnection } from './grpc-connection.ts';
import { RenewalSocket } from './renewal-socket.ts';

/** The operations in the order of an instance's life, and then a plain write. */
export const OPERATIONS = ['register', 'renew', 'heartbeat', 'update', 'deregister', 'put'] as const;
export type Operation = (typeof OPERATIONS)[number];

/** One connection. An operation takes the number of an instance or a key, and rejects if the server refuses it. */
export type Connection = Record<Operation, (i: number) => Promise<unknown>> & { close(): unknown };

const TTL_SECONDS = 3600n;
const CHANGE = { weight: 2 };

const toLease = (i: number): bigint => BigInt(i + 1);

export const connect = ({ hasV1 }: Program, { url }: Node): Connection =>
  hasV1 ? connectToMuster(url) : connectToEtcd(url);

function connectToMuster(url: string): Connection {
  const client = new Client(url);
  const socket = new RenewalSocket(url);
  const headers = { 'content-type': 'application/json' };
  const send = async ([method, path, body]: Request) => {
    const response = await client.request({ method, path, headers, body: JSON.stringify(body) });
    const text = await response.body.text();
    assert(response.statusCode < 300, `${method} ${path}: ${text}`);
  };

  return {
    register: (i) => send(MUSTER.register(i)[0] as Request),
    renew: (i) => socket.renew(toLease(i)),
    heartbeat: (i) => send(MUSTER.heartbeat(i)),
    update: (i) => send(['PATCH', toPath(i), CHANGE]),
    deregister: (i) => send(['DELETE', toPath(i)]),
    put: (i) => send(MUSTER.put(i)),
    close() {
      socket.close();
      return client.destroy();
    },
  };
}

const encode = <D extends DescMessage>(schema: D, fields: MessageInitShape<D>): Uint8Array =>
  toBinary(schema, create(schema, fields));

/** An instance is a key with a lease of its own. etcd neither reads nor compares anything for it. */
function connectToEtcd(url: string): Connection {
  const grpc = new GrpcConnection(url);
  const put = (key: string, value: string, lease = 0n): Promise<void> =>
    grpc.call('etcdserverpb.KV/Put', encode(PutRequestSchema, { key: utf8(key), value: utf8(value), lease }));
  const putInstance = (i: number, fields: object): Promise<void> =>
    put(toEtcdKey(i), JSON.stringify(fields), toLease(i));
  const renew = async (i: number): Promise<void> => {
    const renewal = encode(LeaseKeepAliveRequestSchema, { ID: toLease(i) });
    const response = await grpc.exchange('etcdserverpb.Lease/LeaseKeepAlive', renewal);
    assert(fromBinary(LeaseKeepAliveResponseSchema, response).TTL > 0n, 'a lease is unknown');
  };

  return {
    async register(i) {
      const grant = encode(LeaseGrantRequestSchema, { ID: toLease(i), TTL: TTL_SECONDS });
      await grpc.call('etcdserverpb.Lease/LeaseGrant', grant);
      await putInstance(i, buildDocument(i));
    },
    renew,
    heartbeat: renew,
    update: (i) => putInstance(i, { ...buildDocument(i), ...CHANGE }),
    deregister: (i) =>
      grpc.call('etcdserverpb.Lease/LeaseRevoke', encode(LeaseRevokeRequestSchema, { ID: toLease(i) })),
    put: (i) => put(`k${i}`, 'v'.repeat(VALUE_BYTES)),
    close: () => grpc.close(),
  };
}
