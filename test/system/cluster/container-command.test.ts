import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { MUSTERD } from '../../support/programs.ts';

const run = (...args: readonly string[]) =>
  spawnSync(process.execPath, [MUSTERD, 'container', ...args], { encoding: 'utf8' });

test("a container's arguments may begin with the path of one of etcd's programs", () => {
  assert.match(run('/usr/local/bin/etcd', '--version').stdout, /^Muster Version: /m);
  assert.match(run('/opt/bitnami/etcd/bin/etcdctl', 'version').stdout, /^musterd ctl version: /);
  assert.match(run('/bin/sh').stderr, /^unknown command "sh" for "musterd container"/);
});
