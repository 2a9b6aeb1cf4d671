/** The commands of docs/operating/deploying.md on real systemd, under calls and writes. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { skipWithoutHosts } from '../../../system/docs/hosts.ts';
import { runUnderLoad } from '../../../system/docs/load.ts';
import {
  bootHosts,
  follow,
  followSection,
  hosts,
  INSTALLATION,
  MEMBERS,
  readBlock,
  readSteps,
  refuse,
  run,
  write,
} from '../../../system/docs/operator.ts';

const PAGE = 'deploying.md';
/** This program has no handler for signals, so a stop without a drain cuts its requests. */
const SERVER = `const version = process.env.MUSTER_VERSION;
require('node:http').createServer((_, response) => {
  if (version === '4.0') process.exit(3);
  setTimeout(() => response.writeHead(version === '3.0' ? 500 : 200).end(version), 40);
}).listen(process.env.PORT);
`;
const LIST_ACTIVE =
  "sudo systemctl list-units --plain --no-legend --state=active,activating 'payments@*' | cut -d' ' -f1";

async function expectOnly(version: string): Promise<void> {
  for (const host of MEMBERS) await run(host, LIST_ACTIVE, `payments@${version}.service`);
}

describe('a service on three hosts', { skip: skipWithoutHosts() }, () => {
  before(async () => {
    await bootHosts();
    for (const step of readSteps('cluster.md')) if (step.part === INSTALLATION) await follow(step);
    await run('apps', 'sudo npm install --prefix . /mnt/muster-sdk-*.tgz', '...');
    await write('admin', 'deploy.sh', readBlock(PAGE, 'sh'));
    for (const host of MEMBERS) {
      await write(host, 'server.js', SERVER);
      await run(
        host,
        'for version in 1.0 2.0 3.0 4.0; do sudo install -D -t /opt/payments/$version server.js; done',
      );
    }
    await followSection(PAGE, 'Install a service');
  });
  after(() => hosts.close());

  test('is restarted five times without a failed call, and serves when systemctl returns', async () => {
    const { failures } = await runUnderLoad(async () => {
      for (const host of [...MEMBERS, ...MEMBERS].slice(0, 5)) {
        await run(host, 'sudo systemctl restart payments@1.0');
        await run(
          host,
          'sudo systemctl show --value --property=StatusText payments@1.0',
          'payments-... serves at http://...',
        );
      }
    });
    assert.deepEqual(failures, []);
  });

  test('gets a good version without a failed call', async () => {
    const { failures, answers } = await runUnderLoad(() => followSection(PAGE, 'Deploy from a pipeline'));
    assert.deepEqual([failures, Object.keys(answers)], [[], ['1.0', '2.0']]);
    await expectOnly('2.0');
  });

  test('keeps that version if the deploy is repeated without a host, or names one version twice', async () => {
    const { failures } = await runUnderLoad(async () => {
      await refuse('admin', 'HOSTS="$HOSTS nobody@10.0.0.11" sh deploy.sh 1.0 2.0', /denied/);
      await refuse('admin', 'sh deploy.sh 2.0 2.0', /cannot replace itself/);
    });
    assert.deepEqual(failures, []);
    await expectOnly('2.0');
  });

  test("keeps the good version if the next fails its calls, and only that version's share fails", async (t) => {
    const { failures, calls } = await runUnderLoad(async () => {
      await refuse('admin', 'sh deploy.sh 2.0 3.0', /3\.0, rolled-back, 0 %, 3\.0 fails more often/);
      await refuse('member3', 'sudo systemctl start payments@3.0', /failed/);
      await run('member3', 'sudo systemctl stop payments@3.0');
    });
    t.diagnostic(`${failures.length} of ${calls} calls failed`);
    assert.deepEqual([...new Set(failures)], ['500 3.0']);
    assert.ok(failures.length <= calls / 4);
    await expectOnly('2.0');
  });

  test('keeps the good version if the next opens its port and never answers', async () => {
    const { failures } = await runUnderLoad(() =>
      refuse('admin', 'sh deploy.sh 2.0 4.0', /payments@4\.0\.service failed/),
    );
    assert.deepEqual(failures, []);
    await expectOnly('2.0');
  });

  test('also runs under the unit of `up`, which follows a link and fails if a program does', async () => {
    const release = async (version: string) => {
      await run(
        'member1',
        `cd && mkdir -p app/${version} && ln -sfn ${version} app/current && cd app/current`,
      );
      await write(
        'member1',
        'muster.yaml',
        `services: { web: { command: node ~/server.js, version: ${version}, restart: no } }\n`,
      );
    };
    const call = 'curl -s web.localhost:7878';

    await release('1.0');
    await run('member1', 'musterd init up && sudo cp muster-up.service /etc/systemd/system', '...');
    await run('member1', `sudo systemctl start muster-up && ${call}`, '1.0');
    await release('2.0');
    await run('member1', `musterd restart web && ${call}`, '...', '2.0');
    await release('4.0');
    await refuse('member1', 'sudo systemctl restart muster-up', /failed/);
  });
});
