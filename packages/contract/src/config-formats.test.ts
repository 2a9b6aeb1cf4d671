import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findFormatOfMediaType, getFormatOfFile, isConfigFormat } from './config-formats.ts';

test("a file's format is that of its extension, or else text", () => {
  const formats = {
    'config/Orders.YML': 'yaml',
    'a.json/nginx.conf': 'text',
    '.env': 'env',
    'app/.env.production': 'env',
    '.env.toml': 'toml',
    json: 'text',
  };
  for (const [path, format] of Object.entries(formats)) assert.equal(getFormatOfFile(path), format, path);
});

test('a media type is found whatever its parameters and letter case', () => {
  assert.equal(findFormatOfMediaType('Application/YAML ; charset=utf-8'), 'yaml');
  assert.equal(findFormatOfMediaType('application/x-www-form-urlencoded'), undefined);
  assert.equal(isConfigFormat('constructor'), false);
});
