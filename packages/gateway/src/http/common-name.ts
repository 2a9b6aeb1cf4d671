import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';

export type CommonNameCheck = (socket: Socket) => string | undefined;

const REFUSAL =
  'CommonName of client sending a request against gateway will be ignored and not used as expected\n';

/**
 * With authentication on, refuses `/v3` requests whose verified client certificate has a common name, as etcd does.
 * Over gRPC that name is the user; here it would be ignored silently. The check returns the error text, if any.
 */
export function commonNameCheck(authEnabled: () => boolean): CommonNameCheck {
  const named = new WeakMap<Socket, boolean>();
  return (socket) => {
    // Under HTTP/2 this is a stand-in for the TLS socket.
    const { authorized } = socket as Partial<TLSSocket>;
    if (authorized !== true || !authEnabled()) return undefined;
    let has = named.get(socket);
    if (has === undefined) {
      has = hasName(socket as TLSSocket);
      named.set(socket, has);
    }
    return has ? REFUSAL : undefined;
  };
}

function hasName(socket: TLSSocket): boolean {
  // Despite its types, Node returns null once the connection is closed, and an empty object without a certificate.
  const certificate: { readonly subject?: { readonly CN?: string | readonly string[] } } | null =
    socket.getPeerCertificate();
  if (certificate === null) return true;
  const { subject } = certificate;
  return (subject?.CN ?? '').length > 0;
}
