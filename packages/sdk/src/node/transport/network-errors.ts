import type { Diagnosis } from '../../transport/diagnosis.ts';
import { TransportError } from '../../transport/transport.ts';
import { getErrorCode, OTHER_PROJECT } from './undici-transport.ts';

const RUN_ONE =
  'Start a registry there, such as `npx --no-install musterd`, or point MUSTER_ENDPOINTS at a running one (in code: `endpoints`).';
const REACH_IT = 'Check the address, and whether a firewall blocks it.';
const TRUST_IT = 'Trust its authority with MUSTER_CACERT=FILE or NODE_EXTRA_CA_CERTS=FILE.';

/** The diagnoses for error codes of the system, Node and undici. */
const BY_CODE: Readonly<Record<string, readonly [cause: string, remedy: string]>> = {
  ECONNREFUSED: ['refuses connections: nothing listens there', RUN_ONE],
  ENOTFOUND: ['has an unknown host name', 'Check its spelling, and the name server.'],
  EAI_AGAIN: ['cannot be resolved: no name server responds', 'Check its spelling, and the name server.'],
  ETIMEDOUT: ['cannot be reached', REACH_IT],
  UND_ERR_CONNECT_TIMEOUT: ['cannot be reached', REACH_IT],
  EHOSTUNREACH: ['cannot be reached', REACH_IT],
  ENETUNREACH: ['cannot be reached', REACH_IT],
  DEPTH_ZERO_SELF_SIGNED_CERT: ['has a certificate that is not trusted', TRUST_IT],
  SELF_SIGNED_CERT_IN_CHAIN: ['has a certificate that is not trusted', TRUST_IT],
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: ['has a certificate that is not trusted', TRUST_IT],
  UNABLE_TO_GET_ISSUER_CERT: ['has a certificate that is not trusted', TRUST_IT],
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: ['has a certificate that is not trusted', TRUST_IT],
  CERT_HAS_EXPIRED: ['has a certificate that has expired', 'Renew it, and check the clocks.'],
  CERT_NOT_YET_VALID: ['has a certificate that is not valid yet', 'Check the clocks.'],
  ERR_TLS_CERT_ALTNAME_INVALID: [
    'has a certificate for other names',
    'Use a host name that the certificate lists.',
  ],
};

/** Turns a network error into a cause and a remedy for a person to read. */
export function explainFailure(error: unknown, endpoint: string): Diagnosis {
  const code = error instanceof TransportError ? getErrorCode(error.cause) : undefined;
  const known = code === undefined ? undefined : BY_CODE[code];
  if (known) return { cause: `${known[0]} (${code})`, remedy: known[1] };
  if (code === OTHER_PROJECT) {
    const remedy =
      'Start it with `npx --no-install musterd`, or set MUSTER_ENDPOINTS to the registry that you want.';
    return { cause: (error as Error).message, remedy };
  }
  const isTls = endpoint.startsWith('https:');
  if (
    isTls &&
    code !== undefined &&
    /^ERR_SSL_(WRONG_VERSION|PACKET_LENGTH|HTTP_REQUEST)|^EPROTO$/.test(code)
  )
    return { cause: `does not speak TLS (${code})`, remedy: 'Begin the endpoint with http:// instead.' };
  const text = error instanceof Error ? error.message.trim() : String(error);
  if (code !== undefined && /^(ECONNRESET|EPIPE|UND_ERR_SOCKET)$/.test(code)) {
    return {
      cause: `hangs up on ${isTls ? 'TLS' : 'plain HTTP'} (${code}: ${text})`,
      remedy: isTls
        ? 'See the log of the member, or of the proxy.'
        : 'If the member has TLS, begin the endpoint with https://.',
    };
  }
  return {
    cause: `cannot be used: ${text}${code === undefined || text.includes(code) ? '' : ` (${code})`}`,
    remedy: 'See the log of the member, or of the proxy.',
  };
}
