/**
 * The port at which other servers ask a stand-alone gateway about its callers. It speaks HTTP over TLS with a pre-shared key
 * (RFC 7905), which two servers derive from their key pairs by Diffie-Hellman. So both sides are authenticated without any
 * certificate, and the store, with its backups, holds only public keys.
 */

import { constants, createECDH } from 'node:crypto';
import { once } from 'node:events';
import { Agent, createServer, request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import { LIMITS } from '@muster/admission';
import { orElse, readAtMost, setRecent, withBrackets, withoutBrackets } from '@muster/base';
import { isWildcard } from '@muster/contract';
import { StartRefused } from '@muster/process';
import type { GatewayEntry } from '@muster/registry';

/** With any cipher that allows certificates, a server without the key could offer one. */
const TLS = { ciphers: 'ECDHE-PSK-CHACHA20-POLY1305', minVersion: 'TLSv1.2', maxVersion: 'TLSv1.2' } as const;
/** Gateways answer from memory, and the client waits about a second. */
const ANSWER_MS = 800;
const BYTES_MAX = { question: 64 * 1024, answer: 32 * 1024 * 1024 };
/** A server closes idle connections later than its clients do, so that no question meets a closing one. */
const IDLE_MS = { client: 30_000, server: 60_000 };
const GATEWAYS_MAX = 1000;

/** The key pair lasts as long as the process. */
const KEY_PAIR = createECDH('prime256v1');
export const PUBLIC_KEY: string = KEY_PAIR.generateKeys('hex', 'compressed');

/** Rejects unless the server with the public key `askedBy` may ask. */
type Answer = (question: Uint8Array, askedBy: string) => Promise<Uint8Array | undefined>;

/** Listens at `host:port`. `advertised` replaces the address that is published. Throws `StartRefused`. */
export async function openGatewayPort(address: string, advertised: string | undefined, answer: Answer) {
  const publicKeys = new WeakMap<object, string>();
  const pskCallback = (socket: object, publicKey: string) => {
    publicKeys.set(socket, publicKey);
    return orElse(() => KEY_PAIR.computeSecret(publicKey, 'hex'), null);
  };
  // A second handshake on a connection would note its public key before the owner has proved anything.
  const secureOptions = constants.SSL_OP_NO_RENEGOTIATION;
  const options = { ...TLS, pskCallback, secureOptions, handshakeTimeout: 2 * ANSWER_MS };
  const server = createServer({ ...options, keepAliveTimeout: IDLE_MS.server }, (req, res) => {
    readAtMost(req, BYTES_MAX.question)
      .then((question) => answer(question, publicKeys.get(req.socket) ?? ''))
      .then(
        (body) => res.end(body),
        () => res.destroy(),
      );
  });
  server.maxConnections = LIMITS.gatewayPeers.capacity;
  const { host, port } = splitAddress(address);
  await once(server.listen(port, host), 'listening').catch(({ code }) => {
    throw new StartRefused(`cannot listen at ${address} (${code}): choose another --listen-peer-address`);
  });
  const published = isWildcard(host) ? findOwnAddress() : host;
  const own = `${withBrackets(published)}:${(server.address() as AddressInfo).port}`;
  const close = () => {
    server.close();
    server.closeAllConnections();
  };
  return { entry: { address: advertised ?? own, publicKey: PUBLIC_KEY }, close };
}

/** Returns what asks gateways. It keeps its connections without keeping the process alive. */
export function createGatewayClient() {
  const agents = new Map<string, Agent>();
  return async (
    { address, publicKey }: GatewayEntry,
    question: Uint8Array,
  ): Promise<Uint8Array | undefined> => {
    const agent = agents.get(publicKey) ?? createAgent(publicKey);
    setRecent(agents, publicKey, agent, GATEWAYS_MAX);
    const sent = request({
      ...splitAddress(address),
      method: 'POST',
      agent,
      signal: AbortSignal.timeout(ANSWER_MS),
    });
    // A later error also ends the response.
    const [response] = await once(sent.on('error', () => {}).end(question), 'response');
    const body = await readAtMost(response, BYTES_MAX.answer);
    return body.length > 0 ? body : undefined;
  };
}

function createAgent(publicKey: string): Agent {
  const psk = KEY_PAIR.computeSecret(publicKey, 'hex');
  const pskCallback = () => ({ psk, identity: PUBLIC_KEY });
  const options = { ...TLS, pskCallback, checkServerIdentity: () => undefined, maxCachedSessions: 0 };
  return new Agent({ ...options, keepAlive: true, timeout: IDLE_MS.client });
}

function splitAddress(address: string): { readonly host: string; readonly port: number } {
  const colon = address.lastIndexOf(':');
  return { host: withoutBrackets(address.slice(0, colon)), port: Number(address.slice(colon + 1)) };
}

/** A host with several networks may need `--advertise-peer-address`. */
function findOwnAddress(): string {
  const all = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses);
  const usable = all.filter(({ internal, scopeid }) => !internal && !scopeid);
  return (usable.find(({ family }) => family === 'IPv4') ?? usable[0])?.address ?? '127.0.0.1';
}
