import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';

const MODULE = new URL('shutdown-hooks.ts', import.meta.url).href;

/** Runs a program, sends it SIGTERM when it is ready, and returns its output and exit status. */
async function stopped(code: string): Promise<readonly unknown[]> {
  const program = `setInterval(() => {}, 1_000);\n${code}\nconsole.log('ready');`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: 20_000,
    killSignal: 'SIGKILL',
  });
  const closed = once(child, 'close');
  let said = '';
  child.stdout.on('data', (chunk) => (said += chunk));
  await once(child.stdout, 'data');
  child.kill('SIGTERM');
  const [status, signal] = await closed;
  return [said, status ?? signal];
}

test('a program that hears the signal once itself ends when it has finished, and not before', async () => {
  const ended = await stopped(`
    import { beforeEnd, onShutdown } from '${MODULE}';
    onShutdown(['SIGTERM'], async () => console.log('first'));
    beforeEnd(['SIGTERM'], async () => console.log('last'));
    process.once('SIGTERM', () => setTimeout(() => process.exit(3), 500));
  `);
  assert.deepEqual(ended, ['ready\nfirst\n', 3]);
});

test('a signal that arrives twice, as under npm or timeout, does not cut the hooks short', async () => {
  const ended = await stopped(`
    import { onShutdown } from '${MODULE}';
    onShutdown(['SIGTERM'], async (cut) => {
      process.emit('SIGTERM');
      console.log(cut.aborted);
    });
  `);
  assert.deepEqual(ended, ['ready\nfalse\n', 'SIGTERM']);
});

test('two copies of the SDK do not wait for each other to end the process', async () => {
  const ended = await stopped(`
    import { beforeEnd } from '${MODULE}';
    import { onShutdown } from '${MODULE}?copy';
    beforeEnd(['SIGTERM'], async () => console.log('last'));
    onShutdown(['SIGTERM'], async () => {});
  `);
  assert.deepEqual(ended, ['ready\nlast\n', 'SIGTERM']);
});

test('a signal that arrives while the last hook is removed still ends the process', () => {
  const program = `
    import { beforeEnd } from '${MODULE}';
    const off = beforeEnd(['SIGTERM'], async () => {});
    process.kill(process.pid, 'SIGTERM');
    off();
    setImmediate(() => setImmediate(() => {}));
  `;
  assert.equal(spawnSync(process.execPath, ['--input-type=module', '-e', program]).signal, 'SIGTERM');
});
