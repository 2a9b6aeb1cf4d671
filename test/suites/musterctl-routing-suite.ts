/** The commands for rules and lanes at a member and at a gateway in front of etcd. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../../apps/cli/src/run.ts';
import { memoryIo } from '../../apps/cli/src/testing/memory-io.ts';

/** Runs a command in this process, and resolves with its standard output. An error has the exit status as its `code`. */
export async function runMusterctl(endpoint: string, line: string, input?: object | string): Promise<string> {
  const io = memoryIo(typeof input === 'string' ? input : JSON.stringify(input));
  const argv = [`--endpoints=${endpoint}`, '--command-timeout=30s', ...line.split(' ')];
  const code = await run({ name: 'musterctl', argv, io, signal: new AbortController().signal });
  if (code === 0) return io.outText();
  throw Object.assign(new Error(io.errText()), { code, stderr: io.errText() });
}

export function musterctlRoutingSuite(getEndpoint: () => string): void {
  const ctl = (line: string, input?: object) => runMusterctl(getEndpoint(), line, input);

  test('apply writes rules with instances or alone, and nothing of an invalid file', async () => {
    const rules = { routes: [{ to: [{ weight: 95 }, { version: '2', weight: 5 }] }] };
    const services = { cart: { a: { url: 'http://10.0.0.1:80' } } };
    await assert.rejects(
      ctl('service apply -', { services, rules: { cart: rules, other: { routes: [{}] } } }),
      {
        code: 3,
        stderr: /rules of other: routes\/0\/to: expected/,
      },
    );
    assert.match(
      await ctl('service apply -', { services, rules: { cart: rules } }),
      /cart, \(rules\), changed.*\ncart, a, created/,
    );
    assert.equal(await ctl('service rules cart'), 'ROUTE, RULE\n1, the rest 95 %, version=2 5 %\n');
    const printed = JSON.parse(await ctl('service rules cart -w json'));
    assert.match(await ctl('service apply - --service cart', printed), /cart, \(rules\), unchanged/);
    await assert.rejects(ctl('service apply - --service cart --prune --all', rules), { code: 128 });
  });

  test('an instance is registered, shown, drained and removed in a lane, once lanes are allowed', async () => {
    const register = 'service register pay --lane alice --id a --url http://10.0.0.1:80 --permanent';
    await assert.rejects(ctl(register), { stderr: /lanes are off in the namespace default/ });
    await ctl('lane allow');
    assert.equal(await ctl(register), 'Instance a of pay in lane alice of namespace default is registered\n');
    await assert.rejects(ctl('service show pay'), {
      stderr: /no instances of service pay in namespace default/,
    });
    await ctl('service drain pay a --lane alice');
    assert.match(await ctl('service show pay --lane alice'), /a, \S+, draining/);
    await ctl('service deregister pay a --lane alice');
    await assert.rejects(ctl('service drain pay a --lane alice'), {
      stderr: /no instance a of service pay in lane alice/,
    });
  });
}
