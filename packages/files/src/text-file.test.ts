import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { readTextFile } from './text-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'text-file-'));
after(() => rmSync(folder, { recursive: true }));

function read(text: string, encoding: BufferEncoding): string {
  writeFileSync(join(folder, 'a'), text, encoding);
  return readTextFile(join(folder, 'a'), 'secret');
}

test('a byte order mark is no part of the text', () => {
  assert.equal(read('\ufeffgrün\r\n', 'utf8'), 'grün\r\n');
});

test('another encoding is refused in one sentence with the name of the file', () => {
  const message = 'secret is not UTF-8 (line 2 may be Windows-1252): save it as UTF-8';
  assert.throws(() => read('a\ngrün', 'latin1'), { name: 'UnreadableFile', message });
  for (const text of ['green', '\ufeffgreen'])
    assert.throws(() => read(text, 'utf16le'), {
      message: 'secret is not UTF-8 (it is UTF-16): save it as UTF-8',
    });
});

test('a file that cannot be read is named, with the cause', () => {
  assert.throws(() => readTextFile(join(folder, 'none')), /cannot read .*none: no such file or directory$/);
  assert.throws(() => readTextFile(folder, 'keys'), /cannot read keys: .* directory$/);
});
