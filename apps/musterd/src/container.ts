/** `musterd container`: the entry point of the container image. */
import { basename } from 'node:path';
import { checkContainer, leaveContainer, runContainer } from '@muster/server/container';
import { ctl } from './ctl.ts';
import { Failure } from './failure.ts';

/** Subcommands, so that `docker run IMAGE /usr/local/bin/etcdctl get key` works as with etcd's images. */
const WORDS: Readonly<Record<string, (args: readonly string[]) => Promise<void>>> = {
  ready: () => checkContainer(),
  leave: () => leaveContainer(),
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
