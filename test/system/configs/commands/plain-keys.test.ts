import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createCommands } from '../../../support/config-commands.ts';
import { runDoctor, runRemedy } from '../../../support/doctor.ts';
import { putKey } from '../../../support/etcd-json.ts';
import { startMuster } from '../../../support/muster.ts';

test('doctor and config get name a plain key with JSON, and their command publishes it', async (t) => {
  const { endpoints, close } = await startMuster(1);
  t.after(close);
  const url = endpoints[0] as string;
  const ctl = createCommands(endpoints);
  const env = { MUSTER_ENDPOINTS: url };
  await putKey(url, "config/it's$mine", '{"rate":1}');
  await putKey(url, 'config/confd/host', 'db.example.com');

  const { notes, passed } = await runDoctor(env, '--development');
  assert.ok(passed.includes('configs'));
  assert.match(notes[0]?.note ?? '', /no configurations: it's\$mine\. /);

  await runRemedy(await ctl.fail(1, ['get', "it's$mine"]), env);

  assert.equal(await ctl.config('get', "it's$mine"), '{"rate":1}\n');
  assert.deepEqual((await runDoctor(env, '--development')).notes, []);
});
