/** Writes the reference of the servers' flags from their help. */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const MUSTERD = fileURLToPath(new URL('../apps/musterd/src/main.ts', import.meta.url));

/** Some defaults are lower with a small heap, so this sets one that is the same on every machine. */
const readHelp = (command: string): string =>
  execFileSync(process.execPath, ['--max-old-space-size=4096', MUSTERD, command, '--help'], {
    encoding: 'utf8',
    env: {},
  });

/** Matches a flag in a help text, with the lines of its description. */
const FLAG = /^ {2}(--[\w-]+).*\n(?: {4}.*\n)*/gm;
const normalize = (flag: string) => flag.replace(/\(MUSTER_\w+\)|\s/g, '');

export function formatFlagsPage(): string {
  const member = readHelp('server');
  const gateway = readHelp('gateway');
  const ofMember = new Set(member.match(FLAG)?.map(normalize));
  const shared = [...gateway.matchAll(FLAG)].filter(([flag]) => ofMember.has(normalize(flag)));
  const gatewayOnly = shared.reduce((help, [flag]) => help.replace(flag, ''), gateway);
  return `<!-- Generated from the tables of flags by \`npm run generate\`. Do not edit it. -->

# Flags

These are the flags of a [member](#a-member), a [stand-alone gateway](#a-stand-alone-gateway) and [the proxy](#the-proxy), each with its default.
[Configuration](cluster.md#configuration) explains files, variables and the differences from etcd.

## A member

\`\`\`text
${member}\`\`\`

## A stand-alone gateway

\`\`\`text
${gatewayOnly.replace(/^\w.*:\n\n/gm, '')}\`\`\`

A gateway also takes these flags of a member: ${shared.map(([, name]) => `\`${name}\``).join(', ')}.

## The proxy

\`\`\`text
${readHelp('proxy')}\`\`\`
`;
}
