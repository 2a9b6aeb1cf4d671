/** A member as a child process of `musterd`. It reports when it is serving, and exits when its parent is gone. */
import { rmSync } from 'node:fs';
import { configureEngine } from '../process/engine.ts';

function stop(): void {
  const passing = process.env.MUSTERD_REMOVE;
  if (passing) process.on('exit', () => rmSync(passing, { recursive: true, force: true }));
  process.kill(process.pid, 'SIGTERM');
}

// The parent may have gone while this file was loading.
if (process.connected === false) stop();
else process.on('disconnect', stop);

// Loading the member would grow the heap, so the import below must not be static.
await configureEngine();
const { runMember } = await import('@muster/server/run');
await runMember(process.argv.slice(2), {
  program: 'musterd server',
  onServing: (addresses) => process.send?.(addresses),
});
