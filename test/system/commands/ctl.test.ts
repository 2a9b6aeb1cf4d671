import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { it } from 'node:test';
import { Child } from '../../support/child.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

it('says what is wrong with the file of a password', () => {
  for (const [file, expected] of [
    ['/none', /^MUSTER_PASSWORD_FILE: cannot read \/none: no such file/],
    ['/dev/null', /^MUSTER_PASSWORD_FILE: \/dev\/null is empty: expected a password$/m],
  ] as const) {
    const env = { ...process.env, MUSTER_USER: 'ann', MUSTER_PASSWORD_FILE: file };
    const { status, stderr } = spawnSync(process.execPath, [MUSTERD, 'ctl', 'version'], {
      encoding: 'utf8',
      env,
    });
    assert.match(stderr, expected);
    assert.equal(status, 2);
  }
});

it('names itself as it is called, and completes the one word that stands for it', () => {
  const ctl = (...args: string[]) =>
    spawnSync(process.execPath, [MUSTERD, 'ctl', ...args], { encoding: 'utf8' }).stdout;
  assert.match(ctl('--help'), /musterd ctl/);
  assert.match(ctl('completion', 'bash'), /^complete .* musterctl$/m);
});

it('says why a watch has not begun', async (t) => {
  const [port] = await freePorts(1);
  const flags = [`--endpoints=127.0.0.1:${port}`, '--dial-timeout=200ms'];
  const watch = new Child(process.execPath, [MUSTERD, 'ctl', ...flags, 'watch', 'a']);
  t.after(() => watch.stop('SIGKILL'));
  await until(() => /^Warning: no connection to any of .*; the watch begins/.test(watch.output));
  assert.equal(watch.process.exitCode, null);
});
