/** Ranges, transactions, exports and watches of many keys. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { benchKey, bulkLoad } from '../../bulk.ts';
import { base64 } from '../../registry/workload.ts';
import { ctl, curl, etcdctl, follow, page, type Scene, script, sdk, socket } from '../case.ts';
import { put } from './requests.ts';

const VALUE_BYTES = 100;
/** It is written last, and sorts last. */
const LAST = 'bench/last';
const RANGE = { key: base64('bench/'), range_end: base64('bench0') };
const FIRST = atob(benchKey(0));

const PAGES = script(`let cursor;
  do {
    const query = new URLSearchParams({ prefix: 'bench/', limit: 1000, ...(cursor && { cursor }) });
    const page = await (await fetch(url + '/v1/kv?' + query)).json();
    print(page.items);
    cursor = page.nextCursor;
  } while (cursor);`);

/** It compares every key. */
const TXN = { if: [{ prefix: 'bench/', op: '>', version: 0 }], then: [{ get: { key: LAST } }] };
const TXN_BY_CURL = curl('/v1/txn', '--json @txn.json');
/** Writes as many keys again, 100 in each `txn` that `send` gets. */
const writeAll = (send: string) => `for (let first = 0; first < size; first += 100) {
    const txn = { then: Array.from({ length: 100 }, (_, i) => ({ put: { key: 'copy/' + (first + i), value: 'v' } })) };
    if (!(await ${send}).succeeded) process.exit(1);
  }
  print('written')`;
const POST_TXN = `fetch(url + '/v1/txn', { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(txn) })
  .then((response) => response.json())`;
const WATCH = follow(curl('/v1/watch?prefix=bench/&snapshot=true'));
const both = (args: string, proof: string) => [ctl(args), proof, etcdctl(args)] as const;
const REPLAY = 'watch bench/ --prefix --rev 1';

export const KEYS: Scene = {
  name: 'keys',
  sizes: [10_000, 100_000],
  async prepare({ url, folder, size }) {
    await bulkLoad(url, size - 1, VALUE_BYTES);
    await put(url, `/v1/kv/${LAST}`, '"done"');
    writeFileSync(join(folder, 'txn.json'), JSON.stringify(TXN));
    writeFileSync(join(folder, 'txn.txt'), `ver("${LAST}") > "0"\n\nget bench/ --prefix\n\n\n`);
  },
  cases: [
    ['range', 'REST', curl('/v3/kv/range', `-d '${JSON.stringify(RANGE)}'`), base64(LAST)],
    ['range in pages', 'REST', PAGES, LAST],
    ['range', 'SDK', sdk(`print(await Array.fromAsync(muster.kv.list('bench/')))`), LAST],
    ['range', 'command', ...both('get bench/ --prefix', LAST)],
    [
      'sorted range',
      'command',
      ...both('get bench/ --prefix --sort-by MODIFY --order DESCEND --limit 10', LAST),
    ],
    ['tree', 'console', page('#/keys'), 'bench'],
    ['range', 'console', page('#/keys?prefix=bench/'), FIRST.slice('bench/'.length)],
    ['transaction', 'REST', TXN_BY_CURL, LAST],
    ['transaction', 'SDK', sdk(`print(await muster.kv.txn(${JSON.stringify(TXN)}))`), LAST, TXN_BY_CURL],
    ['transaction', 'command', ...both('txn < txn.txt', LAST)],
    ['export as JSON', 'command', ...both('get bench/ --prefix -w json', base64(LAST))],
    ['export as a backup', 'command', ...both('snapshot save backup.db', 'saved')],
    ['watch', 'REST', WATCH, LAST],
    ['watch', 'WebSocket', socket({ sel: { kv: { prefix: 'bench/' } }, snapshot: true }), LAST, WATCH],
    [
      'watch',
      'SDK',
      follow(sdk(`for await (const batch of muster.watch('bench/').batches()) print(batch)`)),
      LAST,
      WATCH,
    ],
    ['watch', 'command', follow(ctl(REPLAY)), LAST, follow(etcdctl(REPLAY))],
    ['transactions that write', 'REST', script(writeAll(POST_TXN)), 'written'],
    ['transactions that write', 'SDK', sdk(writeAll('muster.kv.txn(txn)')), 'written'],
    ['delete', 'command', ctl('del bench/ --prefix'), String],
  ],
};
