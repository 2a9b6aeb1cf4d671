import assert from 'node:assert/strict';
import { test } from 'node:test';
import { flagsOfProcess } from './run-container.ts';

test("the health check finds the member's flags, with or without the name of etcd before them", () => {
  for (const program of [[], ['etcd'], ['/usr/local/bin/etcd']]) {
    const words = ['node', 'musterd.js', 'container', ...program, '--join', '--name', 'etcd', ''];
    assert.deepEqual(flagsOfProcess(words.join('\0')), ['--name', 'etcd']);
  }
});
