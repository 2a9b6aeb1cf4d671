/** `musterd container`: the entry point of the container image. */
import { existsSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { CommandFailure } from '@muster/cli/command-line';
import {
  checkContainer,
  ensureCertificate,
  flagsOfProcess,
  leaveContainer,
  runContainer,
} from '@muster/server/container';
import { ctl } from '../client/ctl.ts';
import { type CliCommand, passArguments } from '../process/command.ts';
import { replaceFile } from './cluster/files.ts';

const gatewayApp = () => import('@muster/gateway-app/container');

const COMMANDS: readonly CliCommand[] = [
  {
    name: 'etcd',
    summary: 'Runs a member',
    ...passArguments((args) => runContainer(args, 'musterd container')),
  },
  {
    name: 'gateway',
    summary: 'Runs a gateway',
    ...passArguments(async (args) => (await gatewayApp()).runGatewayContainer(args)),
  },
  ...['etcdctl', 'musterctl'].map((name) => ({ name, summary: 'Runs `musterd ctl`', ...passArguments(ctl) })),
  { name: 'ready', summary: 'Checks that the server is ready', ...passArguments(ready) },
  { name: 'leave', summary: 'Removes the member from its cluster', run: () => leaveContainer() },
  {
    name: 'certificate',
    summary: 'Makes the certificate by which the members of compose.yaml know each other, unless it is there',
    usage: 'DIRECTORY HOST ...',
    arity: [2, Number.POSITIVE_INFINITY],
    run: ({ args: [directory = '', ...hosts] }) => ensureCertificate(directory, hosts, 100),
  },
  {
    name: 'secrets-key',
    summary: 'Makes the --secrets-key-file that the members of compose.yaml share, unless it is there',
    usage: 'FILE',
    arity: [1, 1],
    async run({ args: [path = ''] }) {
      const { Keyring } = await import('@muster/cli/secrets-keys');
      if (!existsSync(path)) replaceFile(path, new Keyring().withNewKey().format());
    },
  },
];

export const CONTAINER = {
  children: COMMANDS,
  /** Flags alone start a member, and `docker run IMAGE /usr/local/bin/etcdctl get key` works as with etcd's images. */
  normalize: ([word = 'etcd', ...rest]: readonly string[]) =>
    word.startsWith('-') ? ['etcd', word, ...rest] : [basename(word), ...rest],
};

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
    throw new CommandFailure(`not ready: ${message}`, 1);
  });
}
