/** How long programs take to begin, at an empty member. */
import { ROOT } from '../../../../../apps/musterd/src/musterd.ts';
import { type Case, ctl, curl, etcdctl, page, type Scene, script, sdk, sh } from '../case.ts';
import { put } from './requests.ts';

/** `--help` loads a command's code, and does nothing else. */
const HELP = ROOT.children.map(
  ({ name }): Case => [name, 'command', sh(`musterd ${name} --help 2>&1`), name],
);

export const STARTS: Scene = {
  name: 'start',
  sizes: [1],
  async prepare({ url }) {
    await put(url, '/v1/kv/greeting', '"hello"');
    await put(url, '/v1/configs/shop', '{"rate":20}');
    await put(url, '/v1/services/shop/instances/a', '{"url":"http://127.1.0.1:8000","ttl":"1h"}');
  },
  cases: [
    ['Node alone', 'command', script('print(size)'), '1'],
    ...HELP,
    ['ctl get', 'command', ctl('get greeting'), 'hello', etcdctl('get greeting')],
    ['ctl put', 'command', ctl('put other 1'), 'OK', etcdctl('put other 2')],
    ['ctl service list', 'command', ctl('service list'), 'shop', curl('/v1/services')],
    ['ctl config get', 'command', ctl('config get shop'), 'rate', curl('/v1/configs/shop')],
    ['url of a service', 'command', sh('musterd url shop'), '127.1.0.1', curl('/v1/services/shop/pick')],
    [
      'import and get',
      'SDK',
      sdk(`print(await muster.kv.get('greeting'))`),
      'hello',
      curl('/v1/kv/greeting'),
    ],
    [
      'import and discover',
      'SDK',
      sdk(`print((await muster.services.discover('shop')).instances)`),
      '127.1.0.1',
    ],
    ['members', 'console', page('#/members'), 'n0'],
    ['locks', 'console', page('#/locks'), 'No lock is held'],
  ],
};
