/** Asks an expired instance to confirm that it is still at its address. The SDK's `confirmer.ts` answers. */
import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { hostAndPort } from '@muster/contract';
import type { Off } from '@muster/contract/client';
import { INSTANCE_CONNECT_TIMEOUT_MS } from '@muster/services';
import { formatConfirmation, formatQuestion } from './confirmation-exchange.ts';
import { runDirectly, type Untraced } from './untraced.ts';

/** A process asks, or stays connected to, at most this many expired instances. */
const INSTANCES_MAX = 10_000;
/** The wait for a datagram. The question is repeated, so a lost one does no harm. */
const DATAGRAM_MS = 1_000;
/** A host that has taken over the address resets the connection at the next keep-alive packet. */
const KEEP_ALIVE_MS = 1_000;

let instances = 0;

/** This is a `Confirm`. It asks the instance's server and its owner at once, and holds the connection of the first that confirms. */
export function confirm(
  url: string,
  name: string,
  report: (isConfirmed: boolean) => void,
  untraced: Untraced = runDirectly,
): Off {
  const ended = new AbortController();
  let isHungUp = false;
  const hold = async () => {
    const socket = await askBoth(url, name, ended.signal);
    if (!isHungUp) report(true);
    if (!socket.destroyed) await once(socket, 'close');
  };

  instances++;
  const held = instances > INSTANCES_MAX ? Promise.resolve() : untraced(hold).catch(() => {});
  void held.then(() => {
    instances--;
    ended.abort();
    if (!isHungUp) report(false);
  });
  return () => {
    isHungUp = true;
    ended.abort();
  };
}

async function askBoth(url: string, name: string, signal: AbortSignal): Promise<Socket> {
  const { host, port } = hostAndPort({ url }) ?? {};
  if (!host || !port) throw new Error(`${url} has no port`);

  const questions = [askOwner(host, port, name, signal)];
  // The caller sends no secret here, and the certificate is checked when it calls.
  if (/^https:/i.test(url))
    questions.push(ask(connectTls({ host, port, rejectUnauthorized: false }), name, signal));
  else if (/^http:/i.test(url)) questions.push(ask(connect({ host, port }), name, signal));

  const first = await Promise.any(questions);
  for (const question of questions) question.then((socket) => socket === first || socket.destroy(), ignore);
  return first;
}

/** An owner that has lost the registry tells by UDP, at the instance's port number, at which port it answers for the instance. */
async function askOwner(host: string, port: number, name: string, signal: AbortSignal): Promise<Socket> {
  const { address, family } = await lookup(host);
  signal.throwIfAborted();

  const socket = createSocket(family === 6 ? 'udp6' : 'udp4').unref();
  const timer = setTimeout(() => socket.emit('error', new Error('no answer')), DATAGRAM_MS).unref();
  try {
    socket.on('error', ignore).once('connect', () => socket.send(formatQuestion(name)));
    socket.connect(port, address);
    const [answer] = await once(socket, 'message', { signal });
    return ask(connect({ host: address, port: Number(String(answer)) }), name, signal);
  } finally {
    clearTimeout(timer);
    socket.close();
  }
}

/** Resolves with the socket once it has brought the confirmation. A server that hangs may take any time for that. */
function ask(socket: Socket, name: string, signal: AbortSignal): Promise<Socket> {
  const expected = formatConfirmation(name);
  const destroy = () => void socket.destroy();
  signal.addEventListener('abort', destroy);
  socket.unref().setTimeout(INSTANCE_CONNECT_TIMEOUT_MS, () => socket.connecting && destroy());
  socket.on('connect', () => socket.setKeepAlive(true, KEEP_ALIVE_MS));
  socket.on('error', ignore).on('end', destroy).write(formatQuestion(name));

  return new Promise((resolve, reject) => {
    let received = '';
    socket.on('data', (chunk: Buffer) => {
      received += chunk.toString('latin1');
      if (received === expected) resolve(socket);
      else if (!expected.startsWith(received)) destroy();
    });
    socket.on('close', () => reject(new Error(`${name} was not confirmed`)));
  });
}

function ignore(): void {}
