/** A client that sends any bytes and leaves in any way. */
import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { reset } from '../../../support/cut-proxy.ts';

export type Client = {
  readonly tcp: Socket;
  readonly stream: Duplex;
  /** The first bytes of the response, or nothing if the connection ends without one. No more is read. */
  readonly answer: Promise<string>;
};

export const LEAVING = {
  closes: ({ tcp }: Client) => void tcp.destroy(),
  'half-closes': ({ stream }: Client) => void stream.end().resume(),
  resets: ({ tcp }: Client) => reset(tcp),
} as const;

/** Resolves once `bytes` are on their way, or the server has closed the connection. */
export async function send(url: string, bytes: Buffer | string, isHttp2 = false): Promise<Client> {
  const { port, protocol } = new URL(url);
  const tcp = connect({ port: Number(port), host: '127.0.0.1', allowHalfOpen: true }).on('error', () => {});
  const isSecure = protocol === 'https:';
  const ALPNProtocols = [isHttp2 ? 'h2' : 'http/1.1'];
  const stream = isSecure ? connectTls({ socket: over(tcp), rejectUnauthorized: false, ALPNProtocols }) : tcp;
  const ended = new Promise<string>((resolve) => {
    for (const event of ['end', 'error', 'close']) stream.on(event, () => resolve(''));
  });
  await Promise.race([
    ended,
    new Promise((resolve) => stream.once(isSecure ? 'secureConnect' : 'connect', resolve)),
  ]);
  stream.write(bytes);
  const first = new Promise<string>((resolve) =>
    stream.once('data', (chunk: Buffer) => {
      stream.pause();
      resolve(chunk.toString('latin1'));
    }),
  );
  return { tcp, stream, answer: Promise.race([first, ended]) };
}

/** Keeps TLS from taking the socket over, so that the client can still end the connection beneath it. */
function over(tcp: Socket): Duplex {
  const stream = new Duplex({
    read: () => void tcp.resume(),
    write: (chunk, _encoding, done) => void tcp.write(chunk, () => done()),
    final: (done) => void tcp.end(() => done()),
  });
  tcp.on('data', (chunk) => stream.push(chunk) || tcp.pause());
  tcp.on('end', () => stream.push(null));
  tcp.on('close', () => stream.destroy());
  return stream;
}

/** Returns the whole response to a request that asks to close its connection. */
export async function exchange(url: string, request: string): Promise<string> {
  const { tcp, stream, answer } = await send(url, request);
  let text = await answer;
  try {
    for await (const chunk of stream) text += chunk;
  } catch {
    // The caller checks what has arrived.
  }
  tcp.destroy();
  return text;
}
