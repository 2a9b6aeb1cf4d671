import type { KnownInstance } from '@muster/services';

/** The instance URLs that fit each scheme of a request. A request over `http` may also go to an instance with an `https` URL. */
const URLS_FOR = {
  http: /^https?:/i,
  https: /^https:/i,
  grpc: /^(?:grpcs?|h2c):/i,
  // Bytes that a proxy has not read as HTTP have passed none of its checks, but these instances might take them for a request.
  tcp: /^(?!(?:http|ws|grpc|h2c):)/i,
} as const;
export type Scheme = keyof typeof URLS_FOR;

/** A remote instance may have the URL of an edge proxy, which takes gRPC too. */
export const fitsScheme = ({ url = '', cluster }: KnownInstance, scheme: Scheme): boolean =>
  URLS_FOR[scheme].test(url) || (cluster !== undefined && scheme === 'grpc' && URLS_FOR.http.test(url));
