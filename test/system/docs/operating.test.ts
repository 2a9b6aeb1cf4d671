/** The operator's guide, page after page on three hosts: every line of its `console` blocks runs and says what is shown. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { skipWithout } from '../../support/debian.ts';
import { Hosts } from './hosts.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const only = process.env.GUIDE_PAGE;

type Step = { readonly host: string; readonly command: string; readonly expected: readonly string[] };

/** The pages in the order of the index; the first sets up what the others use. */
const pages = [
  ...readFileSync(join(root, 'docs/operating/README.md'), 'utf8').matchAll(/\]\(([\w-]+\.md)\)/g),
].map(([, path]) => path as string);

function stepsOf(page: string): Step[] {
  const text = readFileSync(join(root, 'docs/operating', page), 'utf8');
  const steps: { host: string; command: string; expected: string[] }[] = [];
  for (const [, block = ''] of text.matchAll(/^```console\n([\s\S]*?)^```/gm)) {
    for (const line of block.trimEnd().split('\n')) {
      const prompt = /^(\w*)\$ (.*)$/.exec(line);
      const last = steps.at(-1);
      if (prompt) {
        steps.push({ host: prompt[1] || 'admin', command: prompt[2] as string, expected: [] });
      } else if (last?.expected.length === 0 && last.command.endsWith('\\')) {
        last.command += `\n${line}`;
      } else last?.expected.push(line);
    }
  }
  return steps;
}

const escaped = (text: string) => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');

/** `...` stands for whatever is there: alone on its line for any lines, within one for any part of it. */
function patternOf(expected: readonly string[]): RegExp {
  const lines = expected.map((line) => {
    if (line === '...') return '(?:.*\n)*?';
    return `${line.split('...').map(escaped).join('.*')}\n`;
  });
  return new RegExp(`^${lines.join('')}$`);
}

async function check(hosts: Hosts, { host, command, expected }: Step): Promise<void> {
  const { output, status } = await hosts.run(host, command).catch((error: Error) => {
    throw new Error(`${error.message}\n${hosts.journals()}`);
  });
  const said = output === '' ? '' : `${output}\n`;
  const shown = `${host}$ ${command}\n${said}(status ${status})`;
  if (!patternOf(expected).test(said))
    assert.fail(`${shown}\nexpected:\n${expected.join('\n')}\n${hosts.journals()}`);
  // A refusal that is shown is one; anything else succeeds.
  assert.equal(status !== 0, /^Error: /m.test(said), shown);
}

/** A service on the third host takes the member's place, with all that the member has but its peer certificate. */
async function joinAsService(hosts: Hosts): Promise<void> {
  const run = (host: string, command: string, ...expected: string[]) =>
    check(hosts, { host, command, expected });
  const awaitLog = (host: string, pattern: string) =>
    run(host, `until journalctl -u muster | grep -q '${pattern}'; do sleep 0.1; done`);
  const restartWith = async (name: string) => {
    await run('etcd3', 'sudo systemctl stop muster');
    await run('admin', `scp ${name}.pem etcd3:/etc/ssl/etcd/peer.pem`);
    await run('admin', `scp ${name}-key.pem etcd3:/etc/ssl/etcd/peer-key.pem`);
    await run('etcd3', 'sudo systemctl start muster');
  };
  await run('etcd1', `journalctl -u muster | grep -c -e 'passes as a peer' -e 'anybody may' || true`, '0');
  // The service's certificate lists the host's addresses, so only its authority tells it from a member's.
  await run('admin', 'issue orders IP:10.0.0.13,IP:127.0.0.1');
  await run('admin', 'ETCDCTL_CERT=orders.pem ETCDCTL_KEY=orders-key.pem musterctl put joined no', 'OK');
  await restartWith('orders');
  for (const host of ['etcd1', 'etcd2'])
    await awaitLog(host, '"at":"peer port".*"subject":"orders".*unknown authority.*rejected connection');
  await restartWith('etcd3-peer');
  await run('admin', 'until musterctl endpoint health >/dev/null 2>&1; do sleep 1; done');
  await run('admin', 'musterctl del joined', '1');
}

describe('the operator’s guide', { skip: skipWithout('openssl', 'curl') }, () => {
  let hosts: Hosts;
  let broken: string | undefined;
  before(async () => {
    hosts = await Hosts.open();
  });
  after(() => hosts?.close());

  assert.ok(pages.length >= 8, `${pages.length} pages`);
  for (const page of pages.filter((one, i) => i === 0 || only === undefined || one.includes(only))) {
    const steps = stepsOf(page);
    if (steps.length === 0) continue;
    test(page, { timeout: 240_000 }, async () => {
      assert.equal(broken, undefined, 'a page before this one did not hold');
      broken = page;
      for (const step of steps) await check(hosts, step);
      broken = undefined;
    });
    if (page === pages[0]) test('admits only members on the peer port', () => joinAsService(hosts));
  }
});
