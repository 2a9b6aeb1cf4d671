import type { PeerCertificate } from 'node:tls';

/**
 * Returns why a certificate is not valid for `host`, or `undefined` if it is. Only its alternative names count, as in Go
 * and RFC 9525. Node's own check falls back to the common name, which authorities do not vet as a host name.
 */
export function checkHost(host: string, certificate: PeerCertificate): Error | undefined {
  // A command that speaks no TLS should not load it.
  const { checkServerIdentity } = process.getBuiltinModule('node:tls');
  return checkServerIdentity(host, { ...certificate, subject: {} as PeerCertificate['subject'] });
}
