/** nginx is started as root, and its workers run as another user. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { delimiter, dirname } from 'node:path';
import { test } from 'node:test';
import { Project } from '../../support/application.ts';
import { writeFiles } from '../../support/config-commands.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { awaitOutput } from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';

const REFERENCE = readFileSync(new URL('../../../docs/reference/config-files.md', import.meta.url), 'utf8');
const skip = process.getuid?.() !== 0 || skipWithout('nginx');

test("the reference's command hands one file to the workers, also after a change", { skip }, async () => {
  const [port] = await freePorts(1);
  using project = await Project.create({
    PATH: [dirname(debianProgram('nginx') ?? ''), process.env.PATH].join(delimiter),
  });
  const blocks = REFERENCE.match(/(?<=^```yaml\n)[^`]+/gm) ?? [];
  const files = {
    'muster.yaml': blocks.find((block) => block.includes('htpasswd'))?.replace('8080', `${port}`) ?? '',
    'config/edge-users.txt': 'ann:{PLAIN}one\n',
    'config/edge.conf': `daemon off; user www-data; pid ${project.cwd}/nginx.pid; error_log stderr; events {}
      http { access_log off; server { listen 127.0.0.1:${port};
        location / { auth_basic shop; auth_basic_user_file htpasswd; empty_gif; } } }`,
  };
  writeFiles(files, project.cwd);

  const logIn = async (password: string) => {
    const headers = { authorization: `Basic ${btoa(`ann:${password}`)}`, connection: 'close' };
    return (await fetch(`http://127.0.0.1:${port}/`, { headers })).status;
  };

  const up = await project.up();
  assert.equal(await logIn('one'), 200);

  writeFiles({ 'config/edge-users.txt': 'ann:{PLAIN}two\n' }, project.cwd);
  await awaitOutput(up, /is applied: edge-users v2/);
  assert.deepEqual([await logIn('one'), await logIn('two')], [401, 200]);

  const pid = (await project.command('ps')).output.match(/^edge +\S+ +(\d+)/m)?.[1];
  const [path = ''] = /\S+nginx\.conf/.exec(readFileSync(`/proc/${pid}/cmdline`, 'utf8')) ?? assert.fail();
  const readAsNobody = (file: string) => () =>
    execFileSync('cat', [file], { uid: 65_534, gid: 65_534, stdio: 'pipe' });
  for (const file of [path, `${dirname(path)}/htpasswd`])
    assert.throws(readAsNobody(file), /Permission denied/);
  await up.stop('SIGINT');
});
