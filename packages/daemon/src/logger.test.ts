import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { StartRefused } from '@muster/process';
import { temporaryDirectory } from '../../../test/support/at-exit.ts';
import { createLogger } from './logger.ts';

describe('the log', () => {
  const directory = temporaryDirectory('log');

  it('goes to every output, as JSON or for people', () => {
    const [one, two] = [join(directory, 'one'), join(directory, 'two')];
    createLogger({ level: 'info', format: 'json', outputs: [one, two] }).info({ a: 1 }, 'said');
    assert.equal(readFileSync(one, 'utf8'), readFileSync(two, 'utf8'));
    const { level, msg, a } = JSON.parse(readFileSync(one, 'utf8')) as Record<string, unknown>;
    assert.deepEqual({ level, msg, a }, { level: 'info', msg: 'said', a: 1 });
    const third = join(directory, 'three');
    const logger = createLogger({ level: 'warn', format: 'console', outputs: [third] });
    logger.info('not this');
    logger.warn({ b: 'x' }, 'this');
    logger.error('and this');
    assert.match(
      readFileSync(third, 'utf8'),
      /^\d{4}-\d\d-\d\dT[\d:.]+Z\twarn\tthis\t\{"b":"x"\}\n[^\t]+\terror\tand this\n$/,
    );
  });

  it('does not wait for a reader that has stopped reading', async () => {
    const script = `
      import { createLogger } from ${JSON.stringify(new URL('logger.ts', import.meta.url).href)};
      const logger = createLogger({ level: 'info', format: 'json', outputs: ['stderr'] });
      for (let i = 0; i < 20_000; i++) logger.info({ i }, 'more than a pipe holds');
    `;
    const child = spawn(process.execPath, ['--input-type=module', '-e', script], {
      stdio: ['ignore', 'ignore', 'pipe'],
      timeout: 20_000,
    });
    assert.deepEqual(await once(child, 'exit'), [0, null]);
  });

  it('says which file cannot be opened', () => {
    const path = join(directory, 'none', 'file');
    assert.throws(
      () => createLogger({ level: 'info', format: 'json', outputs: [path] }),
      (error) =>
        error instanceof StartRefused && error.message.startsWith(`couldn't open sink "${path}": ENOENT`),
    );
  });
});
