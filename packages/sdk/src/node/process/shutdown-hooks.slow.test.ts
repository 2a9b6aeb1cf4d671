import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';

const MODULE = new URL('shutdown-hooks.ts', import.meta.url).href;

/** Runs a program, sends it a signal when it is ready, and returns its output and exit status. */
async function stopped(code: string, by: NodeJS.Signals = 'SIGTERM'): Promise<readonly unknown[]> {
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
  child.kill(by);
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

/** Listeners that end the process only if no other listener will, as many libraries have them. */
const LAST_LISTENERS = {
  'counts the listeners': `process.on(signal, function listener() {
    if (process.listenerCount(signal) > 1) return;
    process.off(signal, listener);
    end();
  });`,
  'lists the listeners after it has left': `process.once(signal, () => process.listeners(signal).length === 0 && end());`,
  'was put first': `process.prependOnceListener(signal, () => process.listenerCount(signal) === 0 && end());`,
};

for (const [what, listener] of Object.entries(LAST_LISTENERS)) {
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    test(`a last listener that ${what} ends the process by ${signal}, after the hooks of two copies`, async () => {
      const code = `
        import { setTimeout as sleep } from 'node:timers/promises';
        import { beforeEnd, closeAtEnd, onShutdown } from '${MODULE}';
        import * as copy from '${MODULE}?copy';
        const signal = '${signal}';
        // The drain is then over before Node dispatches the signal, as on a busy machine.
        const stall = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
        const end = () => process.kill(process.pid, signal) && stall() && console.log('raised');
        closeAtEnd(process, async () => {});
        onShutdown([signal], (cut) => sleep(20).then(() => console.log(cut.aborted ? 'cut' : 'drained')));
        const last = Promise.withResolvers();
        beforeEnd([signal], async () => last.resolve(console.log('last')));
        copy.onShutdown([signal], () => last.promise.then(() => sleep(20)).then(() => console.log('copy')));
        ${listener}`;
      assert.deepEqual(await stopped(code, signal), ['ready\nraised\ndrained\nlast\ncopy\n', signal]);
    });
  }
}

test('another signal is fatal again once a listener has removed the last listener of that one', async () => {
  const ended = await stopped(`
    import { onShutdown } from '${MODULE}';
    onShutdown(['SIGTERM'], async () => {});
    process.on('SIGHUP', () => {});
    process.on('SIGTERM', () => process.removeAllListeners('SIGHUP').kill(process.pid, 'SIGHUP'));
  `);
  assert.deepEqual(ended, ['ready\n', 'SIGHUP']);
});
