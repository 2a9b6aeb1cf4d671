/**
 * From V8's coverage files to istanbul's coverage of the sources. What V8 ran is the source with its types blanked out, so
 * places are the same in both. Branches are those of the syntax tree, also of an `if` without an else and of `&&`.
 */
import { readdirSync, readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { stripTypeScriptTypes } from 'node:module';
import { fileURLToPath } from 'node:url';
import { mergeProcessCovs, type ProcessCoverage } from '@bcoe/v8-coverage';
import { parse } from 'acorn';
import { convert } from 'ast-v8-to-istanbul';
import libCoverage, { type CoverageMap } from 'istanbul-lib-coverage';
import { root, sourceFiles } from './marks.ts';

/** Coverage files put together at a time: each is some megabytes. */
const AT_ONCE = 20;

/** What the processes that wrote into `directory` covered of the sources, together. */
export async function coverageOf(directory: string): Promise<CoverageMap> {
  const wanted = new Set(sourceFiles().map((file) => `${root}${file}`));
  let merged: ProcessCoverage = { result: [] };
  let waiting: ProcessCoverage[] = [];
  for (const name of readdirSync(directory).filter((each) => each.startsWith('coverage-'))) {
    const { result } = JSON.parse(readFileSync(`${directory}/${name}`, 'utf8')) as ProcessCoverage;
    waiting.push({ result: result.filter(({ url }) => wanted.has(pathOf(url))) });
    if (waiting.length < AT_ONCE) continue;
    merged = mergeProcessCovs([merged, ...waiting]);
    waiting = [];
  }
  merged = mergeProcessCovs([merged, ...waiting]);
  const map = libCoverage.createCoverageMap();
  for (const script of merged.result) map.merge(await coverageOfScript(script));
  return map;
}

function pathOf(url: string): string {
  return url.startsWith('file:') ? fileURLToPath(url) : '';
}

async function coverageOfScript(script: Profiler.ScriptCoverage): Promise<CoverageMap> {
  const code = stripTypeScriptTypes(readFileSync(fileURLToPath(script.url), 'utf8'));
  const ast = parse(code, { ecmaVersion: 'latest', sourceType: 'module', locations: true });
  const data = await convert({ code, coverage: script, ast: ast as never });
  return libCoverage.createCoverageMap(data as Parameters<typeof libCoverage.createCoverageMap>[0]);
}

/** One way that was never taken. */
export type Gap = { readonly file: string; readonly line: number; readonly kind: string };

/** Branches that were not taken, by place. */
export function gapsOf(map: CoverageMap): readonly Gap[] {
  const gaps: Gap[] = [];
  for (const path of map.files().sort()) {
    const { branchMap, b } = map.fileCoverageFor(path).data;
    for (const [id, { type, locations, loc }] of Object.entries(branchMap)) {
      for (const [way, count] of (b[id] ?? []).entries()) {
        if (count > 0) continue;
        // An `else` that is not written has no place of its own.
        const line = locations[way]?.start.line ?? loc.start.line;
        const kind = type === 'if' ? (way === 0 ? 'if' : 'else') : `${type} ${way + 1}`;
        gaps.push({ file: path.replace(root, ''), line, kind });
      }
    }
  }
  return gaps;
}
