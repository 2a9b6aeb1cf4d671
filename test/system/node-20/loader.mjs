/** Hooks of the module loader, with which Node 20 runs TypeScript. The bundler of releases compiles each file by itself. */
import { hash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

const CACHE = fileURLToPath(new URL('../../../node_modules/.cache/muster-test-node-20', import.meta.url));

export function resolve(specifier, context, resolveNext) {
  if (specifier === 'fast-check')
    return resolveNext(specifier, { parentURL: pathToFileURL(`${process.env.FAST_CHECK_PROJECT}/`).href });

  // Some helpers of the tests import `globSync`, which Node 20 lacks, for functions that are not called here.
  const isStubbed = specifier === 'node:fs' && context.parentURL?.includes('/test/support/');
  return resolveNext(
    isStubbed ? 'data:text/javascript,export * from "node:fs"; export let globSync;' : specifier,
  );
}

export async function load(url, context, loadNext) {
  if (!/^file:.*\.ts(\?|$)/.test(url)) return loadNext(url, context);
  const input = fileURLToPath(url);
  const cached = join(CACHE, hash('sha256', readFileSync(input)));
  if (!existsSync(cached)) {
    const { build } = await import('rolldown');
    const { output } = await build({
      input,
      platform: 'node',
      // Only the helper that stands in for `using` is bundled.
      external: (id) => id !== input && !id.includes('@oxc-project'),
      makeAbsoluteExternalsRelative: false,
      treeshake: false,
      transform: { target: 'node20' },
      write: false,
    });
    mkdirSync(CACHE, { recursive: true });
    writeFileSync(`${cached}.${process.pid}`, output[0].code);
    renameSync(`${cached}.${process.pid}`, cached);
  }
  return { format: 'module', source: readFileSync(cached), shortCircuit: true };
}
