import { checkOptions } from '../../core/options.ts';
import type { Instance } from '../../services/service-view.ts';
import type { Tls } from '../process/environment.ts';

/** TLS settings for connections to an instance that registered an `https` URL. */
export type InstanceTls = Tls & {
  /** The name to send as SNI and to expect in the certificate. Default: the host of the instance's URL. */
  readonly servername?: string;
};

type TlsOfInstance = (instance: Instance) => InstanceTls | undefined;

/** Turns either form of the `instanceTls` option into a function. Unknown settings throw `BAD_REQUEST`. */
export function parseInstanceTls(option: InstanceTls | TlsOfInstance | undefined): TlsOfInstance {
  if (typeof option === 'function') return (instance) => checkTls(option(instance));
  checkTls(option);
  return () => option;
}

function checkTls(tls: InstanceTls | undefined): InstanceTls | undefined {
  if (tls) checkOptions('instanceTls', tls, { ca: 1, cert: 1, key: 1, servername: 1 });
  return tls;
}
