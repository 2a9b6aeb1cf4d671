/** `config apply --prune` looks at all namespaces, so these tests have a registry of their own. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { type Commands, createCommands, writeFiles } from '../../support/config-commands.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';

describe('ctl config apply --prune', () => {
  let muster: MusterCluster;
  let ctl: Commands;
  before(async () => {
    muster = await startMuster(1);
    ctl = createCommands(muster.endpoints);
  });
  after(() => muster?.close());

  const read = async (path: string) => (await fetch(`${muster.endpoints[0]}/v1/configs/${path}`)).json();

  test('fails until the layers of a removed folder are deleted, and ignores those set by hand', async () => {
    const folder = writeFiles({ 'live/cart.yaml': 'rate: 1', 'trial/cart.yaml': 'rate: 2' });
    await ctl.config('apply', folder);
    await ctl.config('set', 'manual', '{}', '--namespace=trial');
    rmSync(join(folder, 'trial'), { recursive: true });
    writeFileSync(join(folder, 'live/cart.yaml'), 'rate: 3');

    const refusal = await ctl.fail(1, ['apply', folder, '--prune']);
    assert.match(refusal, /cart in namespace trial.*config delete NAME --namespace trial/s);
    assert.doesNotMatch(refusal, /namespace live|manual/);
    assert.deepEqual([await read('cart?ns=live'), await read('cart?ns=trial')], [{ rate: 1 }, { rate: 2 }]);

    await ctl.config('delete', 'cart', '--namespace=trial');
    await ctl.config('apply', folder, '--prune');
    assert.deepEqual(await read('cart?ns=live'), { rate: 3 });
    assert.deepEqual(await read('manual?ns=trial'), {});
  });

  test('leaves other namespaces to their pipelines if --namespace limits it to one', async () => {
    await ctl.config('apply', writeFiles({ 'theirs/cart.yaml': 'rate: 4' }));

    const folder = writeFiles({ 'cart.yaml': 'rate: 5' });
    assert.match(await ctl.fail(1, ['apply', folder, '--prune']), /cart in namespace theirs/);
    await ctl.config('apply', folder, '--namespace=ours', '--prune');
    await ctl.config('apply', folder, '--namespace=default', '--prune');
    assert.deepEqual(await read('cart?ns=theirs'), { rate: 4 });
  });
});
