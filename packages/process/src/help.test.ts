import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatHelp } from './help.ts';

test('prose is folded, and an indented block keeps its lines', () => {
  const block = '  services:\n    cart:   # a comment';
  const help = formatHelp({ usage: 'up', paragraphs: ['It reads\na file:', block], rows: [] });
  assert.equal(help, `Usage: up\n\nIt reads a file:\n\n${block}\n`);
});
