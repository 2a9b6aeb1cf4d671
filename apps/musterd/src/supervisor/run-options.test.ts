import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseLine } from '@muster/cli/command-line';
import { parseRunOptions, RUN_DEFINITION } from './run-options.ts';

test("the program's port and scheme come from --url, also if that is the scheme's default port", () => {
  const parse = (flags: string) => {
    const line = parseLine(
      { name: 'run', summary: '', ...RUN_DEFINITION },
      {},
      `web ${flags} -- serve`.split(' '),
    );
    const { port, scheme } = parseRunOptions({ ...line, flags: line.values });
    return [port, scheme];
  };
  assert.deepEqual(parse('--url https://a:8443/v1'), [8443, 'https']);
  assert.deepEqual(parse('--url http://a:80'), [80, 'http']);
  assert.deepEqual(parse('--url https://[::1]:443/'), [443, 'https']);
  assert.deepEqual(parse('--url https://a --listen-port 443'), [443, 'https']);
  assert.deepEqual(parse('--url https://a:443 --listen-port 8080'), [8080, 'http']);
  assert.deepEqual(parse('--url https://[::1]/b:1'), [undefined, 'http']);
});
