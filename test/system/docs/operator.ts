/** An operator who types the commands of the guide on the hosts of `hosts.ts`. A test file has one set of hosts. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { NAMES } from '../../../apps/dev/src/release/published.ts';
import { packed } from '../../support/packed.ts';
import { IS_STRESS } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { Hosts } from './hosts.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const readPage = (page: string) => readFileSync(join(root, 'docs/operating', page), 'utf8');
export const readBlock = (page: string, language: string) =>
  readPage(page).split(`\`\`\`${language}\n`)[1]?.split('```')[0] as string;

export type Step = {
  /** The page, and on the first page also the anchor of the `##` heading above the step. */
  readonly part: string;
  /** The nearest heading of any level. */
  readonly section: string;
  readonly host: string;
  readonly command: string;
  readonly expected: string[];
};

/** The pages in the order of the index; the first sets up what the others use. */
export const pages = [...readPage('README.md').matchAll(/^\| \[.*?\]\(([\w-]+\.md)\)/gm)].map(
  ([, path]) => path as string,
);

export const INSTALLATION = 'cluster.md#installation';

/** Each calls the next, and the last the first. The guide declares the first two. */
export const COUNT = IS_STRESS ? 40 : 4;
export const SERVICES = [
  'orders',
  'payments',
  ...Array.from({ length: COUNT - 2 }, (_, i) => `service-${i + 3}`),
];
const RETRY = '--retry 60 --retry-connrefused --retry-delay 1';
export const MEMBERS = ['member1', 'member2', 'member3'];
const SERVICE = `import { createServer } from 'node:http';
import { connect } from '@muster/sdk';
const [name, next, port] = process.argv.slice(2);
const muster = connect();
const call = () => muster.fetch('http://' + next + '.muster/').then((response) => response.text());
const server = createServer(async (request, response) => {
  if (request.url === '/metrics') response.end('sold 7\\n');
  else response.end(request.url === '/call' ? await call().catch(String) : name + '\\n');
});
await muster.services.register({ name, server: server.listen(Number(port)) });
`;

export function readSteps(page: string): Step[] {
  const steps: Step[] = [];
  let part = page;
  let section = '';
  const found = readPage(page).matchAll(/^(##+) (.*)$|^```console\n([\s\S]*?)^```/gm);
  for (const [, level, heading, block = ''] of found) {
    section = heading ?? section;
    if (level === '##' && page === pages[0]) part = `${page}#${section.toLowerCase()}`;
    for (const line of block.split('\n').slice(0, -1)) {
      const [, host, command] = /^(\w+)\$ (.*)$/.exec(line) ?? [];
      if (host && command) steps.push({ part, section, host, command, expected: [] });
      else steps.at(-1)?.expected.push(line);
    }
  }
  return steps;
}

const escapeText = (text: string) => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');

/** `...` stands for whatever is there: alone on its line for any lines, within one for any part of it. */
function toPattern(expected: readonly string[]): RegExp {
  const lines = expected.map((line) => {
    if (line === '...') return '(?:.*\n)*?';
    return `${line.split('...').map(escapeText).join('.*')}\n`;
  });
  return new RegExp(`^${lines.join('')}$`);
}

export const hosts = new Hosts();

export async function check({ host, command, expected }: Omit<Step, 'part' | 'section'>): Promise<string> {
  // On a machine that other tests keep busy, even a disk in memory seems slow.
  const flags = command.startsWith('musterd doctor') ? ' --max-sync-duration=4s' : '';
  const { output, status } = await hosts.run(host, command + flags);
  const said = output === '' ? '' : `${output}\n`;
  // A refusal that is shown is one; anything else succeeds.
  const isRefusal = expected.some((line) => line.startsWith('Error: '));
  if (toPattern(expected).test(said) && (status !== 0) === isRefusal) return output;
  const shown = `${host}$ ${command}\n${said}(status ${status})\nexpected:\n${expected.join('\n')}`;
  assert.fail(`${shown}\n${await hosts.readJournals()}`);
}

export const run = (host: string, command: string, ...expected: string[]) =>
  check({ host, command, expected });
export const write = (host: string, path: string, text: string) =>
  run(host, `cat >${path} <<'END'\n${text}END`);
export const readPid = (host: string) =>
  run(host, 'sudo systemctl show --value --property=MainPID muster', '...');

export async function refuse(host: string, command: string, why: RegExp): Promise<void> {
  const { output, status } = await hosts.run(host, command);
  assert.match(output, why);
  assert.notEqual(status, 0);
}

/** Repeats a command until it prints this. */
export const awaitOutput = (host: string, command: string, expected: string) =>
  until(async () => assert.equal((await hosts.run(host, command)).output, expected));

const findNext = (i: number) => SERVICES[(i + 1) % SERVICES.length];

/** Adds the other services to the guide's file, and lets `orders` write the keys of `load.ts`. */
async function writeAccessFile(): Promise<void> {
  const more = SERVICES.map((name, i) => `  ${name}: { calls: [${findNext(i)}] }\n`).slice(1);
  await write(
    'admin',
    'access.yaml',
    readBlock('cluster.md', 'yaml')
      .replace('  payments: {}\n', more.join(''))
      .replace('[payments]', '[payments], keys: [load/]'),
  );
}

/** Gives each service nothing but the variables that were printed, with its own name and the copy's path. */
export async function startServices(printed: string): Promise<void> {
  await run('apps', 'sudo npm install --prefix . /mnt/muster-sdk-*.tgz', '...');
  await write('apps', 'service.mjs', SERVICE);
  for (const [i, name] of SERVICES.entries()) {
    const variables = printed.replaceAll('muster-cluster/clients/NAME', name);
    await run(
      'apps',
      `(${variables}\nexec node service.mjs ${name} ${findNext(i)} ${8001 + i} >>log 2>&1) &`,
    );
    // A few start at a time, so that none of them starves.
    if (i % 4 === 3)
      await run(
        'apps',
        `curl -s ${RETRY} '10.0.0.21:[${7998 + i}-${8001 + i}]'`,
        ...SERVICES.slice(i - 3, i + 1),
      );
  }
}

export async function checkServices(): Promise<void> {
  const keys = 'musterd ctl get --prefix --keys-only /muster/default/services/ | grep -c .';
  await awaitOutput('admin', keys, String(COUNT));
  const answers = SERVICES.map((_, i) => findNext(i)).join('\n');
  await awaitOutput('apps', `curl -s '10.0.0.21:[8001-${8000 + COUNT}]/call'`, answers);
}

/** Boots the hosts, and gives the administrator the tarball and the access file. `hosts.close` ends them. */
export async function bootHosts(): Promise<void> {
  await hosts.boot([await packed(NAMES.musterd), await packed(NAMES.sdk)]);
  await run('admin', 'cp /mnt/musterd-*.tgz .');
  await writeAccessFile();
}

/** Runs a step with all services in the place of the guide's two, and resolves with its output. */
export const follow = (step: Step): Promise<string> =>
  check({ ...step, command: step.command.replace('{orders,payments}', `{${SERVICES}}`) });

/** Runs the commands under one heading of a page. */
export async function followSection(page: string, heading: string): Promise<void> {
  const steps = readSteps(page).filter(({ section }) => section === heading);
  assert.ok(steps.length > 0, `${page} has no commands under ${heading}`);
  for (const step of steps) await follow(step);
}

/** Prepares a drill: boots the hosts, installs the cluster by the guide, and starts the services. */
export async function installCluster(): Promise<void> {
  await bootHosts();
  for (const step of readSteps('cluster.md')) if (step.part === INSTALLATION) await follow(step);

  await startServices(await run('admin', 'musterd cert issue access.yaml', '...'));
  await checkServices();
}
