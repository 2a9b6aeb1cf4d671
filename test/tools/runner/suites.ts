import { after, describe, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

/** A file's sockets take some iterations of the event loop to close. They must not get the mocked timers of the next file. */
const CLOSING_ITERATIONS = 20;

/** Loads and runs test files one after another. Each is a suite, so that its hooks apply to its own tests only. */
export async function runSuites(files: readonly string[]): Promise<void> {
  for (const file of files) {
    const endedEarly = () => {
      console.error(`The process ended during ${file}, so the files after it did not run.`);
      process.exitCode ||= 1;
    };
    process.once('exit', endedEarly);
    await new Promise((resolve) => {
      describe(file, async () => {
        after(resolve);
        // A suite that fails to load would not run its hooks.
        await import(pathToFileURL(file).href).catch(
          (error) => void test('it loads', () => Promise.reject(error)),
        );
      });
    });
    for (let i = 0; i < CLOSING_ITERATIONS; i++) await setImmediate();
    process.off('exit', endedEarly);
  }
}
