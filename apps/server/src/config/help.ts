import { listFlags } from '@muster/daemon/command-line';
import { StartRefused } from '@muster/process';
import { formatHelp } from '@muster/process/help';
import { FLAG_GROUPS, type MemberFlag, toEnvName } from './flag-table.ts';

/** The program's name, unless another program embeds it. */
export const PROGRAM = 'muster-server';

/** Words a mistake in the configuration as etcd does, and points to the help. */
export function flagsRefused(message: string): StartRefused {
  return new StartRefused(`error verifying flags, ${message}. See '${PROGRAM} --help'.`);
}

export function helpText(program = PROGRAM): string {
  return formatHelp({
    usage: `${program} [FLAGS]`,
    paragraphs: [
      'Runs a single member.',
      `Flags are shown with their defaults. Every flag is also read from the environment, in upper case with underscores,
after ETCD_ or, where noted, MUSTER_. A flag wins over the environment.`,
    ],
    examples: [`${program} --data-dir /var/lib/muster`, `${program} --config-file member.yaml`],
    rows: listFlags<MemberFlag<unknown>>(FLAG_GROUPS, (name, { own }) =>
      own ? ` (${toEnvName(name, true)})` : '',
    ),
  });
}
