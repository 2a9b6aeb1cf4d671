/** The last release's examples for Docker, in real containers of today's image. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { condaProgram } from '../../../support/conda.ts';
import { installed, packed } from '../../../support/packed.ts';
import { until } from '../../../support/until.ts';
import { Engine, skipWithoutEngine as skip } from './engine.ts';
import { Examples } from './examples.ts';
import { PLAIN_SERVER, Terminal } from './terminal.ts';

const examples = new Examples(import.meta.filename);

describe('the image', { skip }, () => {
  const terminal = new Terminal();
  const engine = new Engine(terminal);

  before(async () => {
    const tarball = await packed(NAMES.musterd);
    terminal.addCommand('musterd', `'${await installed(tarball)}/node_modules/.bin/musterd'`);
    terminal.addCommand('compose', `'${condaProgram('docker-compose')}'`);
    await terminal.run(`musterd init compose; cp '${tarball}' .`);
    await engine.start();
    await engine.build('.', 'muster');
  });
  after(async () => {
    await engine.close();
    await terminal[Symbol.asyncDispose]();
  });

  test('a member takes a key, and has it again in a new container', async () => {
    const example = examples.take('docs/operating/containers.md', 'docker run');
    const [run = '', put = ''] = example.split(/^(?=docker exec)/m);
    const start = async () => {
      await terminal.run(run);
      await until(() => terminal.run('docker healthcheck run muster'));
    };

    await start();
    await terminal.run(`${put}docker stop muster; docker rm muster`);
    await start();
    assert.equal(await terminal.run('inside musterd ctl get greeting'), 'greeting\nhello');
  });

  test('a gateway serves that member', async () => {
    const address = await terminal.run('docker inspect --format={{.NetworkSettings.IPAddress}} muster');
    const members = { '10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379': `${address}:2379` };
    await terminal.run(examples.take('docs/operating/gateway.md', 'docker run', members));

    const get = 'inside curl -fsS 127.0.0.1:2390/v1/kv/greeting';
    assert.match(await until(() => terminal.run(get)), /hello/);
  });

  test('a service of the Compose file registers at its three members', async () => {
    const service = examples.take('docs/operating/programs.md', 'build: ./orders');
    terminal.write({
      'compose.yaml': terminal.read('compose.yaml').replace('\nvolumes:\n', `${service}$&`),
      'orders/server.js': PLAIN_SERVER,
      'orders/Dockerfile': 'FROM muster\nCOPY server.js /\nENTRYPOINT musterd run orders -- node /server.js',
    });
    await engine.build('orders', 'muster-orders');
    await terminal.run('docker stop --all; compose up --detach --no-build');

    const list = 'inside curl -fsS 127.0.0.1:2383/v1/services/orders/instances';
    await until(async () => assert.match(await terminal.run(list), /"url":"http:\/\/10\./));
  });

  test('no example is left out', () => examples.assertAllTaken());
});
