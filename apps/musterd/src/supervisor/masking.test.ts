import assert from 'node:assert/strict';
import { test } from 'node:test';
import { maskVariables } from './masking.ts';

const VARIABLES = {
  DATABASE_URL: 'postgres://app:p%40ss.word@db/app',
  CONNECTION: 'Server=db;Password=hunter2;Pool=5',
  TLS_KEY: '-----BEGIN KEY-----\nMIIEvQIBADAN\n-----END KEY-----',
  QUOTED: 'say "when"',
  DEBUG: 'true',
  SHLVL: '1',
};

test('a value is masked as a whole, in its parts, and as programs escape it', () => {
  const masked = {
    'no pool of 1 for postgres://app:p%40ss.word@db/app': 'no pool of 1 for $DATABASE_URL',
    'wrong password p@ss.word, or hunter2': 'wrong password $DATABASE_URL, or $CONNECTION',
    'bad key: MIIEvQIBADAN': 'bad key: $TLS_KEY',
    '{"q":"say \\"when\\""} ?q=say%20%22when%22': '{"q":"$QUOTED"} ?q=$QUOTED',
    'line 1: expected true': 'line 1: expected true',
  };
  for (const [output, expected] of Object.entries(masked))
    assert.equal(maskVariables(output, VARIABLES), expected);
});
