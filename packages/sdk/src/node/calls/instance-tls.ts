import { checkOptions } from '../../core/options.ts';
import type { Instance } from '../../services/service-view.ts';
import type { Tls } from '../process/environment.ts';

/** TLS settings for connections to an instance that registered an `https` URL. */
export type InstanceTls = Tls & {
  /** The name to send as SNI and to expect in the certificate. Default: the host of the instance's URL. */
  readonly servername?: string;
};

/** Calls use renewed files after this time at the latest. */
const FRESH_MS = 1000;

type TlsOfInstance = (instance: Instance) => InstanceTls | undefined;

/** Turns either form of the `instanceTls` option into a function. Unknown settings throw `BAD_REQUEST`. */
export function parseInstanceTls(option: InstanceTls | TlsOfInstance | undefined): TlsOfInstance {
  if (typeof option === 'function') return (instance) => checkTls(option(instance));
  checkTls(option);
  return () => option;
}

/** Returns a reader that is cheap enough for each call, or `undefined` if there is no authority that could have signed a service's certificate. */
export function cacheOwnTls(readTls: () => Tls): (() => Tls) | undefined {
  let tls = readTls();
  if (tls.ca === undefined) return undefined;

  let readAtMs = performance.now();
  return () => {
    if (performance.now() - readAtMs >= FRESH_MS) {
      tls = readTls();
      readAtMs = performance.now();
    }
    return tls;
  };
}

function checkTls(tls: InstanceTls | undefined): InstanceTls | undefined {
  if (tls) checkOptions('instanceTls', tls, { ca: 1, cert: 1, key: 1, servername: 1 });
  return tls;
}
