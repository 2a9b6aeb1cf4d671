/** Finds out which of Muster's source files end up in a page that Vite builds from the installed SDK. */
import { execFile } from 'node:child_process';
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire, SourceMap, type SourceMapPayload } from 'node:module';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';

const dashboard = createRequire(new URL('../../../apps/dashboard/package.json', import.meta.url));
const VITE = join(dirname(dashboard.resolve('vite/package.json')), 'bin/vite.js');
/** The polyfill for browsers without preloading of modules is Vite's, not ours. */
const CONFIG = { build: { sourcemap: 'hidden', modulePreload: { polyfill: false } } };

type Page = {
  /** The size of its scripts after gzip. */
  readonly bytes: number;
  /** The source files that have code in it, such as `sdk/src/kv/kv.ts`. A library's files have the paths that Vite gives them. */
  readonly modules: readonly string[];
};

/** `folder` is created, and lies in a project that has the SDK. */
export async function buildPage(folder: string, script: string): Promise<Page> {
  mkdirSync(folder);
  writeFileSync(join(folder, 'index.html'), '<!doctype html><script type="module" src="main.js"></script>');
  writeFileSync(join(folder, 'main.js'), script);
  writeFileSync(join(folder, 'vite.config.js'), `export default ${JSON.stringify(CONFIG)};`);
  await promisify(execFile)(process.execPath, [VITE, 'build', folder, '--logLevel', 'warn'], { cwd: folder });

  const scripts = globSync('dist/assets/*.js', { cwd: folder }).map((path) => join(folder, path));
  return {
    bytes: gzipSync(Buffer.concat(scripts.map((path) => readFileSync(path)))).length,
    modules: [...new Set(scripts.flatMap(listModules))].filter((name) => !name.endsWith('/main.js')).sort(),
  };
}

/** The source map leads from the page's script to lines of the package's chunks. */
function listModules(script: string): string[] {
  const payload: SourceMapPayload = JSON.parse(readFileSync(`${script}.map`, 'utf8'));
  const map = new SourceMap(payload);
  const regions = new Map(
    payload.sources.map((chunk, index) => [chunk, nameLines(payload.sourcesContent[index] ?? '')]),
  );
  const findModule = (line: number, column: number): string[] => {
    const entry = map.findEntry(line, column);
    if (!('originalSource' in entry) || entry.originalSource === undefined) return [];
    return [regions.get(entry.originalSource)?.[entry.originalLine] ?? entry.originalSource];
  };
  return readFileSync(script, 'utf8')
    .split('\n')
    .flatMap((text, line) => [...text.matchAll(/\w+/g)].flatMap(({ index }) => findModule(line, index)));
}

/** Returns the source file of each line of a chunk. The bundler begins each file's code with a comment. */
function nameLines(chunk: string): (string | undefined)[] {
  let file: string | undefined;
  return chunk.split('\n').map((line) => {
    file = /^\/\/ (?:packages\/)?(\S+\.[cm]?[jt]s)$/.exec(line)?.[1] ?? file;
    return file;
  });
}
