/** Links in documents, and documents named in code, lead to files and headings that exist. */
import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { files, read } from '../../../apps/dev/src/repository.ts';

const documents = new Map(
  files
    .filter((path) => path.endsWith('.md'))
    .map((path) => [path, read(path).replace(/^ *```[\s\S]*?^ *```/gm, '')]),
);
const sources = files
  .filter((path) => /\.(tsx?|mjs)$/.test(path))
  .map((path) => ({ path, text: read(path) }));

/** The anchors that GitHub gives to a document's headings. */
function anchors(document: string): string[] {
  return (document.match(/(?<=^#+ ).*/gm) ?? []).map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  );
}

function exists(target: string): boolean {
  const [path = '', anchor] = target.split('#');
  if (anchor !== undefined) return anchors(documents.get(path) ?? '').includes(anchor);
  const folder = join(path, '/');
  return files.some((file) => file === path || file.startsWith(folder));
}

test('relative links in documents resolve', () => {
  const broken: string[] = [];
  for (const [path, text] of documents) {
    for (const link of text.replace(/`[^`\n]*`/g, '').match(/(?<=\]\()(?![a-z]+:)[^)\s]+/g) ?? []) {
      if (!exists(link.startsWith('#') ? path + link : join(dirname(path), link)))
        broken.push(`${path}: ${link}`);
    }
  }
  assert.deepEqual(broken, []);
});

test('the documents and headings that code names exist', () => {
  const broken = sources.flatMap(({ path, text }) =>
    (text.match(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g) ?? [])
      .filter((link) => !exists(link))
      .map((link) => `${path}: ${link}`),
  );
  assert.deepEqual(broken, []);
});

test("code cites etcd's behaviour by a link such as docs/internals/etcd-behaviour.md#watches, never by a number alone", () => {
  const unlinked = sources.filter(({ text }) => /\breference[\s*]+(sections? )?\d+\.\d/i.test(text));
  assert.deepEqual(
    unlinked.map(({ path }) => path),
    [],
  );
});
