import { after, describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';

/** Loads and runs test files one after another. Each is a suite, so that its hooks apply to its own tests only. */
export async function runSuites(files: readonly string[]): Promise<void> {
  for (const file of files) {
    await new Promise((resolve) => {
      describe(file, async () => {
        after(resolve);
        // A suite that fails to load would not run its hooks.
        await import(pathToFileURL(file).href).catch(
          (error) => void test('it loads', () => Promise.reject(error)),
        );
      });
    });
  }
}
