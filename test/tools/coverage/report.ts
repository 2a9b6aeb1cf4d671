/** What was covered, as Markdown. */
import type { CoverageMap, CoverageSummary } from 'istanbul-lib-coverage';
import libCoverage from 'istanbul-lib-coverage';
import type { MarkPlace } from './marks.ts';
import { PACKAGES, root } from './marks.ts';
import type { Gap } from './measure.ts';

/** What ran, its coverage and how often it reached each mark. */
export type Part = {
  readonly name: string;
  readonly map: CoverageMap;
  readonly marks: ReadonlyMap<string, number>;
};

const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
const share = ({ covered, total }: { readonly covered: number; readonly total: number }): string =>
  total === 0 ? '-' : `${((100 * covered) / total).toFixed(1)} %`;

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const rule = head.map((_, i) => (i === 0 ? '---' : '---:'));
  return [row(head), row(rule), ...rows.map(row)].join('\n');
}

function summaryOf(map: CoverageMap, prefix: string): CoverageSummary {
  const summary = libCoverage.createCoverageSummary();
  for (const path of map.files()) {
    if (path.startsWith(`${root}${prefix}`)) summary.merge(map.fileCoverageFor(path).toSummary());
  }
  return summary;
}

/** Lines and branches of each package, by part; the last part is all of them together. */
export function packageTable(parts: readonly Part[]): string {
  const head = ['package', ...parts.flatMap(({ name }) => [`lines, ${name}`, `branches, ${name}`])];
  const rows = PACKAGES.map((name) => [
    name,
    ...parts.flatMap(({ map }) => {
      const { lines, branches } = summaryOf(map, `packages/${name}/`);
      return [share(lines), share(branches)];
    }),
  ]);
  return table(head, rows);
}

/** The same by file, of all parts together. */
export function fileTable({ map }: Part): string {
  const rows = map
    .files()
    .sort()
    .map((path) => {
      const { lines, branches } = map.fileCoverageFor(path).toSummary();
      return [path.replace(root, ''), share(lines), share(branches), `${branches.total - branches.covered}`];
    });
  return table(['file', 'lines', 'branches', 'branches open'], rows);
}

export function markTable(places: readonly MarkPlace[], parts: readonly Part[]): string {
  const rows = [...places]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name }) => [name, ...parts.map(({ marks }) => `${marks.get(name) ?? 0}`)]);
  return table(['mark', ...parts.map(({ name }) => name)], rows);
}

export function gapList(gaps: readonly Gap[]): string {
  const byFile = Map.groupBy(gaps, ({ file }) => file);
  return [...byFile]
    .map(([file, all]) => `- ${file}: ${all.map(({ line, kind }) => `${line} ${kind}`).join(', ')}`)
    .join('\n');
}
