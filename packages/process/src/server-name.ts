import { isIP } from 'node:net';
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';

/**
 * Returns the options of `tls.connect` that expect this name in the server's certificate, in place of the host's. The name may be an
 * address, as in Go, whereas Node 26 refuses an address as `servername`.
 */
export function expectServerName(name: string | undefined): ConnectionOptions {
  if (!name) return {};
  if (!isIP(name)) return { servername: name };
  return { checkServerIdentity: (_host, certificate) => checkServerIdentity(name, certificate) };
}
