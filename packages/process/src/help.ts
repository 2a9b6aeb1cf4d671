/** Lays out the help of every command of `musterd`, whichever syntax its flags have. */

/** A command or a flag, and the text that explains it. Rows with the same `section` are listed together. */
export type HelpRow = { readonly section: string; readonly label: string; readonly text: string };

type HelpPage = {
  readonly usage: string;
  readonly paragraphs: readonly string[];
  /** Whole command lines. */
  readonly examples?: readonly string[] | undefined;
  /** Sections appear in the order of their first rows. */
  readonly rows: readonly HelpRow[];
};

const PAGE_WIDTH = 120;
/** A longer label gets a line of its own. */
const LABEL_WIDTH_MAX = 32;

export function formatHelp({ usage, paragraphs, examples, rows }: HelpPage): string {
  const width = Math.min(Math.max(0, ...rows.map(({ label }) => label.length)), LABEL_WIDTH_MAX);
  const indent = `\n${' '.repeat(width + 4)}`;
  const formatRow = ({ label, text }: HelpRow) => {
    const start = label.length > width ? label + indent : label.padEnd(width + 2);
    return `\n  ${start}${wrap(text, PAGE_WIDTH - width - 4).join(indent)}`;
  };
  const blocks = [`Usage: ${usage}`, ...paragraphs.map(formatParagraph)];
  if (examples) blocks.push(['Examples:', ...examples].join('\n  '));
  for (const title of new Set(rows.map(({ section }) => section))) {
    const lines = rows.filter(({ section }) => section === title).map(formatRow);
    blocks.push(`${title}:${lines.join('')}`);
  }
  return `${blocks.join('\n\n')}\n`;
}

/** An indented block, such as an example of a file, keeps its lines. */
function formatParagraph(text: string): string {
  const isIndented = text.split('\n').every((line) => line.startsWith('  '));
  return isIndented ? text : wrap(text, PAGE_WIDTH).join('\n');
}

function wrap(text: string, width: number): string[] {
  return text.replace(/\s+/g, ' ').match(new RegExp(`\\S.{0,${width - 1}}(?= |$)|\\S+`, 'g')) ?? [];
}
