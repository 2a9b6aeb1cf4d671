import { X509Certificate } from 'node:crypto';
import { connect, isIP } from 'node:net';
import { connect as connectTls, type DetailedPeerCertificate, type TLSSocket } from 'node:tls';
import { trustListed } from '@muster/base';
import type { ClientTls } from '@muster/etcd-client';
import { parseEndpoint } from '@muster/etcd-client/endpoint';
import { tlsReason } from '@muster/http-server/tls-alerts';

export type ConnectionProbe = {
  /** A port that ends the connection without an answer has `refused` it if TLS got as far as the client's certificate. */
  outcome: 'answered' | 'refused' | 'closed' | 'unreachable';
  /** Why there was no answer. */
  detail: string;
  /** The server's certificate and its authorities. It is empty unless a handshake got that far. */
  chain: X509Certificate[];
  /** OpenSSL's code, if the chain could not be verified. */
  verifyError?: string;
};

/**
 * Finds out whether a port admits this client, and which certificates it shows, however bad they are. It sends no login.
 * Whatever is sent back means admission: client ports and etcd's peer port answer the request, and Muster's peer port
 * says that it is malformed.
 */
export function probePort(
  url: string,
  tls: ClientTls | undefined,
  timeoutMs: number,
): Promise<ConnectionProbe> {
  const { host, port, socketPath, secure } = parseEndpoint(url);
  const address = socketPath ? { path: socketPath } : { host, port };
  const socket = secure
    ? connectTls({
        ...address,
        ...trustListed({ ...tls }),
        ...(!isIP(host) && { servername: host }),
        rejectUnauthorized: false,
        checkServerIdentity: () => undefined,
      })
    : connect(address);
  const shown: Pick<ConnectionProbe, 'chain' | 'verifyError'> = { chain: [] };
  return new Promise((resolve) => {
    const end = (outcome: ConnectionProbe['outcome'], detail: string) => {
      clearTimeout(timer);
      socket.destroy();
      // In TLS 1.2 an alert can end the handshake before the server's certificate is available.
      const isRefused =
        outcome === 'closed' && (shown.chain.length > 0 || / (our|a) certificate/.test(detail));
      resolve({ outcome: isRefused ? 'refused' : outcome, detail, ...shown });
    };
    const timer = setTimeout(end, timeoutMs, 'unreachable', `no answer within ${timeoutMs} ms`);
    let failure: ConnectionProbe['outcome'] = 'unreachable';
    socket.on('connect', () => (failure = 'closed'));
    socket.on('secureConnect', () => {
      const { authorized, authorizationError } = socket as TLSSocket;
      shown.chain = listChain((socket as TLSSocket).getPeerCertificate(true));
      if (!authorized) shown.verifyError = String(authorizationError);
    });
    socket.on('data', () => end('answered', ''));
    socket.on('error', (error: NodeJS.ErrnoException) =>
      end(failure, tlsReason(error) || String(error.code)),
    );
    socket.on('end', () => end(failure, 'it closed the connection'));
    socket.write('GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n');
  });
}

function listChain(leaf: DetailedPeerCertificate): X509Certificate[] {
  // A root is its own issuer, and iterating over a set also visits what is added meanwhile.
  const chain = new Set([leaf]);
  for (const { issuerCertificate } of chain) if (issuerCertificate) chain.add(issuerCertificate);
  return [...chain].filter(({ raw }) => raw).map(({ raw }) => new X509Certificate(raw));
}
