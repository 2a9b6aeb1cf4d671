import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toVariables } from './variables.ts';

test('fields become variables in capitals', () => {
  const json = `{"limits":{"rate":12345678901234567890,"maxSize":true},"db.pool-size":"a\\n$b","hosts":["a",1],
    "unset":null,"TF_VAR_region":"eu","server":{"port":1}}`;
  assert.deepEqual(
    { ...toVariables(json) },
    {
      LIMITS_RATE: '12345678901234567890',
      LIMITS_MAXSIZE: 'true',
      DB_POOL_SIZE: 'a\n$b',
      HOSTS: '["a",1]',
      TF_VAR_region: 'eu',
      SERVER_PORT: '1',
    },
  );
});

test('a refusal names the field, and never its value', () => {
  const secret = 'hunter2';
  const refusals: readonly (readonly [unknown, RegExp])[] = [
    [{ a: { b: secret }, a_b: secret }, /^the field a_b and the field a\.b would both set A_B$/],
    [{ port: secret }, /^the field port would set PORT, which only Muster sets$/],
    [{ muster: { token: secret } }, /MUSTER_TOKEN, which only Muster sets/],
    [{ node: { options: secret } }, /node\.options would set NODE_OPTIONS, which loads code/],
    ...['path', 'ld.preload', 'DYLD_x', 'PythonPath', 'bash-env', '_JAVA_OPTIONS', 'Npm_config_x'].map(
      (name) => [{ [name]: secret }, /loads code/] as const,
    ),
    [{ JAVA_OPTS: secret }, /environment: \{ JAVA_OPTS: "\$\{OTHER_NAME\}" \}/],
    [{ '2fa': secret }, /must begin with a letter/],
    [{ a: `${secret}\0` }, /NUL/],
    [{ a: secret.repeat(20_000) }, /deliver it as a file/],
    [secret, /not an object/],
  ];
  for (const [value, message] of refusals) {
    assert.throws(() => toVariables(JSON.stringify(value)), { name: 'ConfigTextError', message });
    assert.throws(() => toVariables(JSON.stringify(value)), { message: /^(?!.*hunter2)/s });
  }
});
