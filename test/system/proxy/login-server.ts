/** A server that remembers a login for as long as its connection lasts, as IIS does. It checks no password. */
import { createServer, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';

/** The shortest CHALLENGE_MESSAGE of MS-NLMP: a signature, the type 2, no target, flags for ASCII, and a nonce. */
const CHALLENGE = btoa('NTLMSSP\0\x02\0\0\0\0\0\0\0\0\0\0\0\x02\x02\0\0nonce-01');
const OFFSET = { type: 8, userLength: 36, userStart: 40 };

/** It answers with the connection's user, or with 401. `Negotiate NAME` logs in with one request, as Kerberos does. */
export function createLoginServer() {
  const challenged = new WeakSet<Socket>();
  const users = new Map<Socket, string>();

  const logIn = ({ socket, headers }: IncomingMessage) => {
    const [scheme, token = ''] = headers.authorization?.split(' ') ?? [];
    if (scheme === 'Negotiate') users.set(socket, token);
    if (scheme !== 'NTLM') return;

    const message = Buffer.from(token, 'base64');
    users.delete(socket);
    if (message[OFFSET.type] === 1) challenged.add(socket);
    else if (challenged.delete(socket)) users.set(socket, readUser(message));
  };

  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    const { socket, url } = request;
    logIn(request);

    if (url === '/last') response.setHeader('connection', 'close');
    if (!users.has(socket)) {
      response.statusCode = 401;
      response.setHeader('www-authenticate', challenged.has(socket) ? `NTLM ${CHALLENGE}` : 'NTLM');
    }
    request.resume().on('end', () => response.end(`${users.get(socket) ?? 'nobody'} at ${url};`));
  });
  server.on('connection', (socket) => socket.on('close', () => users.delete(socket)));
  server.on('upgrade', ({ socket }) => {
    socket.write(
      `HTTP/1.1 101 OK\r\nconnection: upgrade\r\nupgrade: echo\r\n\r\n${users.get(socket)} at /echo;`,
    );
    socket.pipe(socket);
  });
  return Object.assign(server, { users });
}

function readUser(message: Buffer): string {
  const start = message.readUInt32LE(OFFSET.userStart);
  return message.toString('latin1', start, start + message.readUInt16LE(OFFSET.userLength));
}
