/** The first process of a sandbox: when it ends, so does everything in it. */
import { execFileSync } from 'node:child_process';
import { Agent, setGlobalDispatcher } from 'undici';
import { Report } from './report.ts';
import { runChaos } from './run.ts';
import type { WorldOptions } from './sandbox.ts';

const options = JSON.parse(process.argv[2] ?? '') as WorldOptions;
const report = new Report(options.dir, (line) => process.stdout.write(`${line}\n`));

/** 0 when all held, 1 when something was found, 2 when the run itself failed. */
function finish(code: number): void {
  process.stdout.write(`\nchaos, seed ${options.seed}\n${report.summary()}\n`);
  process.exit(code);
}

// Whoever started this is gone, or wants it to end.
process.stdin.on('end', () => process.exit(130)).resume();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => process.exit(130));

// Mounts of a namespace of its own: names of networks and shared memory stay here.
execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', '/run']);
execFileSync('mount', ['-t', 'tmpfs', '-o', 'mode=1777', 'tmpfs', '/dev/shm']);
// Members that are cut off do not answer: nobody waits ten seconds for a connection to them.
setGlobalDispatcher(new Agent({ connect: { timeout: 1_500 } }));

try {
  await runChaos(options, report);
  finish(report.violations.length === 0 ? 0 : 1);
} catch (error) {
  report.note(`the run failed: ${error instanceof Error ? error.stack : String(error)}`);
  finish(2);
}
