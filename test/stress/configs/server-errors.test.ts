/** A program under `musterd run` that nobody calls still shows a bad value to the supervisor's own request. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { createCommands } from '../../support/config-commands.ts';
import { startMuster } from '../../support/muster.ts';
import { awaitOutput } from '../../support/musterd-proxy.ts';
import { MUSTERD } from '../../support/programs.ts';

const SERVER =
  'http.createServer((_, out) => out.writeHead(+process.env.STATUS).end()).listen(process.env.PORT)';

test('the reason of the rollback has the request and the status of its answer', async (t) => {
  const muster = await startMuster(1);
  const ctl = createCommands(muster.endpoints);
  const env = { MUSTER_ENDPOINTS: muster.endpoints.join(), XDG_CACHE_HOME: temporaryDirectory('cache') };
  const args = [MUSTERD, 'run', 'shop', '--config=shop', '--', process.execPath, '-e', SERVER];
  const shop = new Child(process.execPath, args, { env });
  t.after(() => shop.stop().finally(() => muster.close()));
  await ctl.config('set', 'shop', '{"status":200}');
  await awaitOutput(shop, /is registered at/);

  const reason = await ctl.fail(6, ['set', 'shop', '{"status":500}']);
  assert.match(reason, /where its predecessor does not \(GET \/ at \S+: status 500\)/);
});
