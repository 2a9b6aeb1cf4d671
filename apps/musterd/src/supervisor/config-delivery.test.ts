import assert from 'node:assert/strict';
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { ConfigSpec, ConfigValues, ServiceSpec } from '@muster/supervisor';
import { until } from '../../../../test/support/until.ts';
import { buildSpec } from '../definition/spec.ts';
import { ConfigDelivery, checkValues } from './config-delivery.ts';
import { readConfigFlags } from './config-options.ts';

const env = { PATH: process.env.PATH, INHERITED: 'up' };
const describeLaunch = (port: number) => ({ id: 'a', port, findPort: () => 90, env });

function declare(configs: ConfigSpec[], environment = {}, given = {}): ServiceSpec {
  return buildSpec({ name: 'api', kind: 'server', command: 'serve', environment, env, configs }, given);
}

function toValues(...values: unknown[]): ConfigValues {
  return values.map((value) => ({
    text: JSON.stringify(value),
    versions: '',
    isTrial: false,
    isSecret: false,
  }));
}

function deliver(t: TestContext, spec: ServiceSpec, ...values: unknown[]) {
  const delivery = new ConfigDelivery(spec, describeLaunch(80));
  t.after(() => delivery.remove());
  assert.equal(delivery.write(toValues(...values)), undefined);
  return { delivery, folder: delivery.plan().env.MUSTER_CONFIG_DIR as string };
}

const check = (spec: ServiceSpec, ...values: unknown[]) =>
  checkValues(spec, toValues(...values), describeLaunch);
const readMode = (path: string) => statSync(path).mode & 0o777;

test('a text arrives byte for byte, a value in the format of its target, and only for the owner', (t) => {
  const text = '\uFEFFa $HOME `b`\r\n\0é';
  const spec = declare(readConfigFlags({ config: ['a=a.yaml', 'b=more/b.properties'] }));
  const { delivery, folder } = deliver(t, spec, text, { limits: { rate: 20 } });

  assert.deepEqual(readFileSync(join(folder, 'a.yaml')), Buffer.from(text));
  assert.equal(readFileSync(join(folder, 'more/b.properties'), 'utf8'), 'limits.rate=20\n');
  assert.deepEqual(
    ['', 'more', 'a.yaml'].map((name) => readMode(join(folder, name))),
    [0o700, 0o700, 0o600],
  );

  delivery.remove();
  assert.equal(existsSync(folder), false);
});

test('only a file that differs is replaced, by a new one with the same mode', (t) => {
  const { delivery, folder } = deliver(
    t,
    declare(readConfigFlags({ config: ['a=a', 'b=b'] })),
    'old',
    'same',
  );
  const listInodes = () => ['a', 'b'].map((name) => statSync(join(folder, name)).ino);
  chmodSync(join(folder, 'a'), 0o640);
  const [a, b] = listInodes();

  delivery.write(toValues('new', 'same'));
  assert.notEqual(listInodes()[0], a);
  assert.equal(listInodes()[1], b);
  assert.equal(readMode(join(folder, 'a')), 0o640);
  assert.deepEqual(readdirSync(folder), ['a', 'b']);
});

test("a folder that was cleaned away comes back, and somebody else's in its place gets nothing", (t) => {
  const { delivery, folder } = deliver(t, declare(readConfigFlags({ config: ['a=a', 'b=b'] })), '1', 'same');
  rmSync(folder, { recursive: true });
  assert.equal(delivery.write(toValues('2', 'same')), undefined);
  assert.deepEqual(readdirSync(folder), ['a', 'b']);

  rmSync(folder, { recursive: true });
  mkdirSync(folder);
  assert.match(delivery.write(toValues('3', 'same'))?.reason ?? '', /its files cannot be written: EEXIST/);
  assert.deepEqual(readdirSync(folder), []);
});

test("a configuration's variables win, stay as they are, and can be named by the others", (t) => {
  const environment = { LIMITS_RATE: '1', KEPT: 'own', COPY: `rate \${LIMITS_RATE}, \${TEXT}` };
  const spec = declare(readConfigFlags({ config: ['api'] }), environment);
  const { delivery } = deliver(t, spec, { limits: { rate: 20 }, inherited: 'config', text: '$PORT $$' });

  const { LIMITS_RATE, KEPT, COPY, INHERITED, TEXT, MUSTER_CONFIG_DIR } = delivery.plan().env;
  assert.deepEqual(
    [LIMITS_RATE, KEPT, COPY, INHERITED, TEXT, MUSTER_CONFIG_DIR],
    ['20', 'own', 'rate 20, $PORT $$', 'config', '$PORT $$', undefined],
  );
});

test('values that cannot be delivered are refused without a check, and are not quoted', async () => {
  const configs = readConfigFlags({ config: ['a', 'b', 'c=c.conf'] });
  const spec = declare(configs, { THREADS: `\${WORKERS}` }, { upstream: ['orders'] });
  const good = { workers: 'hunter2' };

  assert.equal(await check(spec, good, {}, '').fault, undefined);
  for (const [values, problem] of [
    [[good, { ld: { preload: 'hunter2' } }, ''], /would set LD_PRELOAD, which loads code/],
    [[good, good, ''], /^b and a would both set WORKERS$/],
    [[good, { orders: { url: 'hunter2' } }, ''], /^b and Muster's proxy would both set ORDERS_URL$/],
    [
      [{ wrokers: 'hunter2' }, {}, ''],
      /^environment.THREADS: expected a variable that is set, got \$\{WORKERS\}/,
    ],
    [[good, {}, good], /the value is not a text/],
  ] as const) {
    const { reason = '' } = (await check(spec, ...values).fault) ?? {};
    assert.match(reason, problem);
    assert.doesNotMatch(reason, /hunter2/);
  }
});

test('a check sees all files and variables of the candidate, and its output is the reason', async () => {
  const script =
    'echo "$RATE $MUSTER_CONFIG_FILE" >/dev/stderr; cat "$MUSTER_CONFIG_DIR/b"; printf "\\033c"; exit 3';
  const spec = declare(readConfigFlags({ config: ['api', 'a=a', 'b=b'], configCheck: [script, ''] }));

  assert.deepEqual(await check(spec, { rate: 20 }, '', 'included\n').fault, {
    reason: 'its check ended with exit status 3',
    output: '20 a\nincluded\n\\u001bc',
  });
});

test('a check that is cancelled leaves no process and no file', async (t) => {
  const { folder } = deliver(t, declare(readConfigFlags({ config: ['a=a'] })), '');
  const note = join(folder, 'note');
  const script = `echo "$MUSTER_CONFIG_FILE" >'${note}.tmp'; mv '${note}.tmp' '${note}'; sleep 600`;
  const running = check(declare(readConfigFlags({ config: ['a=a'], configCheck: [script] })), '');
  await until(() => existsSync(note));

  running.cancel();
  assert.equal(existsSync(dirname(readFileSync(note, 'utf8'))), false);
  assert.equal((await running.fault)?.reason, 'its check ended with SIGKILL');
});

test("a reload command gets the program's id and the file that has changed", async (t) => {
  const configs = readConfigFlags({
    config: ['a=a', 'b=b'],
    configReload: ['echo "$MUSTER_PID $MUSTER_CONFIG_FILE"; false'],
  });
  const { delivery } = deliver(t, declare(configs), '1', '1');
  delivery.pid = 42;
  delivery.write(toValues('1', '2'));

  const { command } = (configs[0] as ConfigSpec).reload as { command: string };
  assert.equal((await delivery.run(command).fault)?.output, '42 b');
});

test('a reload command that several entries share runs for each changed file, until it fails', async (t) => {
  const script = 'cat "$MUSTER_CONFIG_FILE" >>"$MUSTER_CONFIG_DIR/seen"; ! grep -q bad "$MUSTER_CONFIG_FILE"';
  const configs = readConfigFlags({ config: ['a=a', 'b=b', 'c=c'], configReload: [script] });
  const { command } = (configs[0] as ConfigSpec).reload as { command: string };
  const { delivery, folder } = deliver(t, declare(configs), 'a1 ', 'b1 ', 'c1 ');

  delivery.write(toValues('a2 ', 'b1 ', 'c2 '));
  assert.equal(await delivery.run(command).fault, undefined);
  assert.equal(readFileSync(join(folder, 'seen'), 'utf8'), 'a2 c2 ');

  delivery.write(toValues('a3 ', 'bad ', 'c3 '));
  assert.equal((await delivery.run(command).fault)?.reason, 'its reload ended with exit status 1');
  assert.equal(readFileSync(join(folder, 'seen'), 'utf8'), 'a2 c2 a3 bad ');
});

test('flags that do not fit together are refused', () => {
  for (const [flags, problem] of [
    [{ configCheck: ['true'] }, /^--config-check needs --config NAME$/],
    [{ config: ['a'], configReload: ['SIGHUP'] }, /^--config-reload needs --config NAME=FILE$/],
    [{ config: ['a=a'], configCheck: ['true', 'true'] }, /once for all files of --config, or once for each/],
    [{ config: ['a=/etc/a'] }, /^--config: expected the name of a file within/],
    [{ config: ['a,=b'] }, /^--config: expected a name such as orders/],
    [{ config: ['a=a'], configReload: ['SIGHUB'] }, /^--config-reload: expected a signal/],
  ] as const)
    assert.throws(() => readConfigFlags(flags), { message: problem, exitCode: 2 });
});

test('variables that are together too large for a start are refused', async () => {
  const spec = declare(readConfigFlags({ config: ['flags'] }));
  const check = (count: number) => {
    const flags = Array.from({ length: count }, (_, index) => [`flag${index}`, 'x'.repeat(100_000)]);
    return checkValues(spec, toValues(Object.fromEntries(flags)), describeLaunch).fault;
  };
  assert.equal(await check(2), undefined);
  // Linux allows 6 MiB at most, whatever the limit of the stack.
  assert.match((await check(64))?.reason ?? '', /together too large/);
});
