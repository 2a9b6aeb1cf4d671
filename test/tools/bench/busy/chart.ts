/** Draws groups of horizontal bars as SVG, on a background of its own so that it suits light and dark pages. */

export type Bar = {
  readonly label: string;
  readonly value: number;
  readonly text: string;
  readonly isOwn: boolean;
};

const SIZE = { width: 720, margin: 20, labels: 190, texts: 90, row: 20, bar: 14, heading: 34 };

export function drawChart(
  title: string,
  groups: ReadonlyMap<string, readonly Bar[]>,
  valueMax: number,
): string {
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
