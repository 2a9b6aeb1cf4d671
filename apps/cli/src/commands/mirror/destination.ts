import { type EtcdClient, parseLogin } from '../../client/connect.ts';
import type { VerbCall } from '../../parser/command.ts';
import { badArgs } from '../../process/failure.ts';
import type { MIRROR_FLAGS } from './flags.ts';

/** `endpoints` are separated by commas. */
export function connectDestination(
  call: VerbCall<typeof MIRROR_FLAGS>,
  endpoints: string,
): Promise<EtcdClient> {
  const { flags } = call;
  const list = endpoints.split(',').filter((endpoint) => endpoint !== '');
  if (list.length === 0) throw badArgs('the destination is empty: expected host:port[,host:port]');
  const user = flags['dest-user'];
  const credentials = user === '' ? undefined : parseLogin(user, flags['dest-password']);
  if (user !== '' && !credentials)
    throw badArgs('--dest-user has no password: expected name:password, or --dest-password');
  return call.dial({
    endpoints: list,
    cacert: flags['dest-cacert'],
    cert: flags['dest-cert'],
    key: flags['dest-key'],
    skipVerify: call.globals['insecure-skip-tls-verify'],
    insecureTransport: flags['dest-insecure-transport'],
    credentials,
  });
}
