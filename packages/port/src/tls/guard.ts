import type { Server, TLSSocket } from 'node:tls';
import type { TlsIdentity } from './identity.ts';

/**
 * Makes a TLS or HTTPS server reload renewed certificates and verify clients. `admitted` replaces the server's own
 * `secureConnection` listener. The server must have been created with the identity's `serverOptions`.
 */
export function guardTls(server: Server, identity: TlsIdentity, admitted: (socket: TLSSocket) => void): void {
  let edition = identity.edition;
  server.prependListener('connection', () => {
    identity.refresh();
    // Another user of the identity may have triggered the reload, so compare editions.
    if (identity.edition === edition) return;
    edition = identity.edition;
    server.setSecureContext(identity.serverOptions);
  });
  server.removeAllListeners('secureConnection');
  server.on('secureConnection', (socket) => {
    if (!identity.admits(socket)) return void socket.on('error', () => {}).destroy();
    const { requireCertificate, verifyAddress } = identity.policy;
    if (!requireCertificate || !verifyAddress) return admitted(socket);
    socket.on('error', () => {});
    identity.admitsAddress(socket).then(
      (matches) => (matches && !socket.destroyed ? admitted(socket) : socket.destroy()),
      (error) => server.emit('tlsClientError', error, socket),
    );
  });
  server.removeAllListeners('tlsClientError');
  server.on('tlsClientError', (error, socket) => {
    identity.handshakeFailed(error, socket);
    socket.destroy();
  });
}
