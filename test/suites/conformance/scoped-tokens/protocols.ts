/** Sends a request with a token over each protocol, and returns the first thing that the server says. */
import { once } from 'node:events';
import { connect } from 'node:http2';
import { createSecureContext, type SecureContext } from 'node:tls';
import { create, type DescMethod, toJson } from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';
import { Agent, request } from 'undici';
import { WebSocket } from 'ws';
import { ASSIGNMENT } from '../../../../packages/adapters/src/xds/resources.ts';
import { ADS, REQUEST, RESPONSE } from '../../../../packages/adapters/test/xds-messages.ts';
import { RawCall } from '../../../../packages/etcd/test/grpc-harness.ts';
import { firstAnswer } from '../../../support/grpc-call.ts';
import type { EtcdRequest, HttpRequest } from './table.ts';

/** PEM texts for an https URL. An empty token is not sent. */
export type ClientTls = { readonly ca: Buffer; readonly cert?: Buffer; readonly key?: Buffer };

const agents = new Map<ClientTls, Agent>();
const contexts = new Map<ClientTls, SecureContext>();

/** Without a shared context, each connection would parse the certificates and the key. */
function getTlsOptions(tls: ClientTls): ClientTls & { secureContext: SecureContext } {
  if (!contexts.has(tls)) contexts.set(tls, createSecureContext(tls));
  return { ...tls, secureContext: contexts.get(tls) as SecureContext };
}

function getAgent(tls: ClientTls): Agent {
  if (!agents.has(tls)) agents.set(tls, new Agent({ allowH2: false, connect: getTlsOptions(tls) }));
  return agents.get(tls) as Agent;
}

const readable = (value: unknown): string =>
  JSON.stringify(value, (_, one) =>
    typeof one === 'bigint' ? String(one) : one instanceof Uint8Array ? Buffer.from(one).toString() : one,
  );

/** A stream is given up after its first frame that has data. */
export async function overHttp(
  url: string,
  asked: HttpRequest,
  headers: Record<string, string>,
  tls?: ClientTls,
): Promise<string> {
  const [line, body] = typeof asked === 'string' ? [asked] : asked;
  const [method, path] = line.split(' ') as ['GET', string];
  const answer = await request(url + path, {
    method,
    ...(tls && { dispatcher: getAgent(tls) }),
    headers: { ...headers, ...(body && { 'content-type': 'application/json' }) },
    ...(body && { body: JSON.stringify(body) }),
  });
  let text = '';
  for await (const chunk of answer.body) {
    text += chunk;
    if (/^\/v(1\/watch|3\/)/.test(path) && text.includes('}\n')) break;
  }
  return `${answer.statusCode < 300 ? '' : `failed ${answer.statusCode} `}${text}`;
}

/** An idle client does not keep the process alive. */
const clients = new Map<string | ClientTls, grpc.Client>();

export async function overGrpc(
  url: string,
  rpc: DescMethod,
  asked: EtcdRequest,
  token: string,
  tls?: ClientTls,
): Promise<string> {
  const createCredentials = () =>
    tls ? grpc.credentials.createSsl(tls.ca, tls.key, tls.cert) : grpc.credentials.createInsecure();
  // grpc-js would give an address as the name of the server, which Node 26 refuses.
  const options = { 'grpc.ssl_target_name_override': 'localhost' };
  const client =
    clients.get(tls ?? url) ?? new grpc.Client(new URL(url).host, createCredentials(), tls && options);
  clients.set(tls ?? url, client);
  const answer = await firstAnswer(client, rpc, asked, token || undefined);
  return `${'code' in answer ? 'failed ' : ''}${readable(answer)}`;
}

export const jsonOf = (rpc: DescMethod, asked: EtcdRequest) =>
  toJson(rpc.input, create(rpc.input, asked)) as object;

/** Sends the frames, and returns the first answer that matches `wanted`, by default any but the welcome. */
export async function overSocket(
  url: string,
  protocols: string[],
  frames: readonly object[],
  wanted = /^(?!.*"welcome")/,
  tls?: ClientTls,
): Promise<string> {
  const socket = new WebSocket(url.replace('http', 'ws'), protocols, tls && getTlsOptions(tls));
  try {
    await once(socket, 'open');
    for (const frame of frames) socket.send(JSON.stringify(frame));
    return await new Promise((resolve) => {
      socket.on('message', (data) => wanted.test(String(data)) && resolve(String(data)));
      socket.on('close', (code) => resolve(`failed ${code}`));
    });
  } finally {
    socket.terminate();
  }
}

export async function overXds(
  url: string,
  target: string,
  token: string,
  tls?: ClientTls,
  headers = {},
): Promise<string> {
  const session = connect(url, tls && getTlsOptions(tls)).on('error', () => {});
  try {
    const call = new RawCall(
      session,
      `${ADS}/StreamAggregatedResources`,
      token ? { ...headers, authorization: `Bearer ${token}` } : headers,
    );
    call.send(REQUEST, { typeUrl: ASSIGNMENT, resourceNames: [target] });
    const response = await call.next(RESPONSE).catch(() => undefined);
    const code = response ? response.resourceErrors[0]?.errorDetail?.code : (await call.answer).status;
    return code === undefined ? readable(response) : `failed ${grpc.status[code]} ${readable(response)}`;
  } finally {
    session.destroy();
  }
}
