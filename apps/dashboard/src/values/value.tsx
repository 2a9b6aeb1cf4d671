/** Shows values and their differences. A large value is cut, and long differences come in parts. */
import { rawBytes } from '@muster/base';
import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { cut, visible } from '../api/raw-names.ts';
import { count } from '../ui/format.ts';
import { Card } from '../ui/layout.tsx';
import { isText } from './draft.ts';
import { indentedJson } from './json-text.ts';
import { hexDump, lineDifferences } from './line-differences.ts';
import './values.css';

const CHARS_MAX = 20_000;
const HEX_BYTES_MAX = 4096;
const DIFF_PAGE_LINES = 400;
const JSON_PART = /("[^"\\]*(?:\\.[^"\\]*)*(?:"|$):?|-?\d[\d.eE+-]*|true|false|null)/;
const SIGNS = { added: '+', removed: '−', same: ' ', gap: ' ', note: ' ' };

/** A block that can be scrolled with the keyboard. */
function Block(props: { readonly class: string; readonly children: ComponentChildren }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, which needs the focus
    <pre class={`block ${props.class}`} tabIndex={0}>
      {props.children}
    </pre>
  );
}

function highlighted(json: string): ComponentChildren {
  const classifyToken = (part: string) =>
    part.endsWith('":') ? 'member' : part[0] === '"' ? 'string' : 'literal';
  return json
    .split(JSON_PART)
    .map((part, i) => (i % 2 === 0 ? part : <span class={classifyToken(part)}>{part}</span>));
}

export function Value({ value, isRaw }: { readonly value: string; readonly isRaw?: boolean }) {
  const { kind, shown, rest } = useMemo(() => {
    if (!isText(value)) {
      const bytes = rawBytes(value);
      const rest = bytes.length > HEX_BYTES_MAX && count(HEX_BYTES_MAX, 'byte');
      return { kind: 'hex', shown: hexDump(bytes.subarray(0, HEX_BYTES_MAX)), rest };
    }
    const json = isRaw ? undefined : indentedJson(value);
    const text = visible(cut(json ?? value, CHARS_MAX).replaceAll('\r\n', '\n'), '\n\t\u200d');
    const rest = (json ?? value).length > CHARS_MAX && count(CHARS_MAX, 'character');
    return { kind: 'text', shown: json ? highlighted(text) : text, rest };
  }, [value, isRaw]);
  if (value === '') return <p class="muted">The value is empty.</p>;
  return (
    <>
      <Block class={kind}>{shown}</Block>
      {rest && <p class="muted left-out">Only the first {rest} are shown.</p>}
    </>
  );
}

function download(name: string, value: string): void {
  const url = URL.createObjectURL(new Blob([rawBytes(value).slice()], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href: url, download: name }).click();
  URL.revokeObjectURL(url);
}

type ValueCardProps = { readonly title?: string; readonly name: string; readonly value: string };

/** `name` is that of the file which is downloaded. */
export function ValueCard({ title = 'Value', name, value }: ValueCardProps) {
  const [isRaw, setRaw] = useState(false);
  const [kind, bytes] = useMemo(
    () =>
      [isText(value) ? (indentedJson(value) ? 'JSON' : 'Text') : 'Binary', rawBytes(value).length] as const,
    [value],
  );
  const aside = (
    <>
      <span class="muted">
        {kind}, {count(bytes, 'byte')}
      </span>
      {kind === 'JSON' && (
        <button type="button" class="small" onClick={() => setRaw(!isRaw)}>
          {isRaw ? 'Indented' : 'As stored'}
        </button>
      )}
      <button type="button" class="small" onClick={() => download(name.split('/').at(-1) || 'value', value)}>
        Download
      </button>
    </>
  );
  return (
    <Card title={title} aside={aside}>
      <div class="body">
        <Value value={value} isRaw={isRaw} />
      </div>
    </Card>
  );
}

export function Differences({ before, after }: { readonly before: string; readonly after: string }) {
  const lines = useMemo(() => lineDifferences(before, after), [before, after]);
  const [shown, setShown] = useState(DIFF_PAGE_LINES);
  if (lines.length === 0) return <p class="muted">The value is the same.</p>;
  const more = lines.length - shown;
  return (
    <>
      <Block class="diff">
        {lines.slice(0, shown).map(({ kind, text }) => {
          const Line = kind === 'added' ? 'ins' : kind === 'removed' ? 'del' : 'span';
          return (
            <Line class={kind}>
              {SIGNS[kind]} {visible(text, '\t\u200d')}
            </Line>
          );
        })}
      </Block>
      {more > 0 && (
        <button type="button" class="small left-out" onClick={() => setShown(4 * shown)}>
          Show more of the remaining {count(more, 'line')}
        </button>
      )}
    </>
  );
}
