/** Draws groups of horizontal bars as SVG, on a background of its own so that it suits light and dark pages. */
import type { Table } from '../page.ts';

type Bar = {
  readonly label: string;
  readonly value: number;
  readonly text: string;
  readonly isOwn: boolean;
};

const SIZE = { width: 720, margin: 20, labels: 190, texts: 90, row: 20, bar: 14, heading: 34 };
const TITLE = 'p99 of calls in ms: 60 callers share 12 instances at 85 % of their capacity';
const LONGEST_BAR_MS = 1200;

function drawChart(title: string, groups: ReadonlyMap<string, readonly Bar[]>, valueMax: number): string {
  const { width, margin, labels, texts, row, bar, heading } = SIZE;
  const scale = (width - 2 * margin - labels - texts) / valueMax;
  const write = (x: number, y: number, text: string, more = '') =>
    `<text x="${x}" y="${y}"${more}>${text}</text>`;
  const parts = [write(margin, 30, title, ' font-size="15" font-weight="600"')];
  let y = 30;
  for (const [name, bars] of groups) {
    parts.push(write(margin, (y += heading), name, ' font-weight="600"'));
    for (const { label, value, text, isOwn } of bars) {
      const length = Math.round(Math.min(value, valueMax) * scale);
      const x = margin + labels;
      y += row;
      parts.push(
        write(margin, y, label),
        `<rect x="${x}" y="${y - bar + 2}" width="${length}" height="${bar}" rx="2" fill="${isOwn ? '#1f6feb' : '#afb8c1'}"/>`,
        write(x + length + 6, y, text),
      );
    }
  }
  const height = y + margin;
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" role="img" font-family="system-ui, sans-serif" font-size="13" fill="#1f2328">
<title>${title}</title>
<rect width="${width}" height="${height}" rx="6" fill="#ffffff"/>
${parts.join('\n')}
</svg>
`;
}

/** A cell has the median and the 99th percentile, like `85, 1,254` or `97, timeouts`. */
function toBar(label: string, cell: string): Bar {
  const [, text = ''] = cell.split(', ');
  const value = text === 'timeouts' ? LONGEST_BAR_MS : Number(text.replaceAll(',', ''));
  return { label, value, text, isOwn: label === 'Muster' };
}

/** Draws the 99th percentiles in the table of `main.ts`. */
export function drawLatencies([head = [], ...rows]: Table): string {
  const ways = head.slice(1);
  const groups = new Map<string, Bar[]>();
  for (const [scene = '', ...cells] of rows)
    groups.set(
      scene,
      ways.map((way, i) => toBar(way, cells[i] as string)),
    );
  return drawChart(TITLE, groups, LONGEST_BAR_MS);
}
