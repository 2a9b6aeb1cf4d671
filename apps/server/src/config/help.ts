import { StartRefused } from '@muster/http-server/start-refused';
import { FLAG_GROUPS, type MemberFlag, toEnvName } from './flag-table.ts';

/** The program's name, unless another program embeds it. */
export const PROGRAM = 'muster-server';

/** Words a mistake in the configuration as etcd does, and points to the help. */
export function flagsRefused(message: string): StartRefused {
  return new StartRefused(`error verifying flags, ${message}. See '${PROGRAM} --help'.`);
}

export function helpText(program = PROGRAM): string {
  const lines = [
    'Usage:',
    '',
    `  ${program} [flags]`,
    '    Start a Muster member.',
    '',
    `  ${program} --config-file FILE`,
    '    Start one that is described by a YAML file.',
    '',
    `  ${program} --version`,
    '    Show the version.',
    '',
    'Every flag is also read from the environment, in upper case with underscores, after ETCD_ or, where noted,',
    'MUSTER_. A flag wins over the environment.',
  ];
  for (const [group, flags] of Object.entries(FLAG_GROUPS)) {
    lines.push('', `${group}:`);
    for (const [name, one] of Object.entries<MemberFlag<unknown>>(flags)) {
      lines.push(
        `  --${name} '${one.fallback}'${one.own ? `  (${toEnvName(name, true)})` : ''}`,
        `    ${one.help}`,
      );
    }
  }
  return `${lines.join('\n')}\n`;
}
