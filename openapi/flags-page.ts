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

export function formatFlagsPage(): string {
  return `<!-- Generated from the tables of flags by \`npm run generate\`. Do not edit it. -->

# Flags

These are the flags of a [member](#a-member), a [stand-alone gateway](#a-stand-alone-gateway) and [the proxy](#the-proxy), each with its default.
[Configuration](cluster.md#configuration) explains files, variables and the differences from etcd.

## A member

\`\`\`text
${readHelp('server')}\`\`\`

## A stand-alone gateway

\`\`\`text
${readHelp('gateway')}\`\`\`

## The proxy

\`\`\`text
${readHelp('proxy')}\`\`\`
`;
}
