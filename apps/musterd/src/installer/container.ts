/** `musterd container`: the entry point of the container image. */
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import {
  checkContainer,
  ensureCertificate,
  flagsOfProcess,
  leaveContainer,
  runContainer,
} from '@muster/server/container';
import { ctl } from '../client/ctl.ts';
import { Failure } from '../process/failure.ts';

const gatewayApp = () => import('@muster/gateway-app/container');

/** Subcommands, so that `docker run IMAGE /usr/local/bin/etcdctl get key` works as with etcd's images. */
const WORDS: Readonly<Record<string, (args: readonly string[]) => Promise<void>>> = {
  gateway: async (args) => (await gatewayApp()).runGatewayContainer(args),
  ready,
  leave: () => leaveContainer(),
  certificate,
  etcd: (args) => runContainer(args, 'musterd container'),
  etcdctl: ctl,
  musterctl: ctl,
};

export async function container(args: readonly string[]): Promise<void> {
  const [word = '', ...rest] = args;
  if (word === '' || word.startsWith('-')) return runContainer(args, 'musterd container');
  const name = basename(word);
  const run = Object.hasOwn(WORDS, name) ? WORDS[name] : undefined;
  if (run === undefined) throw new Failure(`expected flags, or one of ${Object.keys(WORDS).join(', ')}`, 2);
  return run(rest);
}

/**
 * The image's health check. The server is the container's first process, whose command line says what it is and where it
 * listens. Where it is not, as in a pod whose containers share their processes, `ready gateway` checks a gateway.
 */
async function ready([role]: readonly string[]): Promise<void> {
  const cmdline = readFileSync('/proc/1/cmdline', 'utf8');
  const isGateway = role === 'gateway' || cmdline.includes('\0container\0gateway\0');
  const check = isGateway ? (await gatewayApp()).checkGatewayContainer : checkContainer;
  await check(flagsOfProcess(cmdline)).catch(({ message }: Error) => {
    // `docker inspect` shows it.
    throw new Failure(`not ready: ${message}`, 1);
  });
}

/** Makes the certificate by which the members of `compose.yaml` know each other, unless it is there. */
async function certificate([directory, ...hosts]: readonly string[]): Promise<void> {
  if (!directory || hosts.length === 0) throw new Failure('expected: certificate DIRECTORY HOST...', 2);
  ensureCertificate(directory, hosts, 100);
}
