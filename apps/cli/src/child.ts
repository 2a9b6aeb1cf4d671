import { spawn } from 'node:child_process';
import { Failure } from './failure.ts';

/**
 * Runs a program with this process's streams and extra variables. Failures are worded as in etcdctl. The program gets
 * SIGTERM when this process does, or when `stop` aborts. A terminal sends its signals to both by itself.
 */
export function runProgram(
  [file, ...args]: readonly [string, ...string[]],
  variables: Readonly<Record<string, string>>,
  stop?: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn(file, args, { stdio: 'inherit', env: { ...process.env, ...variables } });
    const terminate = () => child.kill('SIGTERM');
    process.on('SIGTERM', terminate);
    stop?.addEventListener('abort', terminate);
    child.once('close', () => process.off('SIGTERM', terminate));
    child.once('error', (error: NodeJS.ErrnoException) => {
      const reason = error.code === 'ENOENT' ? 'executable file not found in $PATH' : error.message;
      reject(new Failure(`exec: ${JSON.stringify(file)}: ${reason}`));
    });
    child.once('exit', (code, signal) => {
      if (code === 0) resolve();
      else reject(new Failure(signal ? `signal: ${signal}` : `exit status ${code}`));
    });
  });
}
