import { withoutBrackets } from '@muster/base';

/** Where a peer listens. */
export type PeerAddress = {
  readonly host: string;
  readonly port: number;
  readonly tls?: boolean;
};

/** Parses `http://host:port` or `https://host:port`. Returns an error message if the URL is invalid. */
export function parsePeerAddress(url: string): PeerAddress | string {
  const parsed = URL.parse(url);
  if (parsed === null) {
    return `peer URL ${JSON.stringify(url)} cannot be parsed; expected http://host:port or https://host:port`;
  }
  if (parsed.protocol !== 'http:' && parsed.protocol !== 'https:') {
    return `peer URL ${url} has scheme ${parsed.protocol.slice(0, -1)}; expected http or https`;
  }
  const tls = parsed.protocol === 'https:';
  const host = withoutBrackets(parsed.hostname);
  return { host, port: parsed.port === '' ? (tls ? 443 : 80) : Number(parsed.port), tls };
}
