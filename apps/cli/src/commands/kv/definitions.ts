import { FORMATS } from '../../flags/globals.ts';
import { verb } from '../../parser/command.ts';
import { COMPACTION_FLAGS, DEL_FLAGS, GET_FLAGS, PUT_FLAGS, TXN_FLAGS, WATCH_FLAGS } from './flags.ts';

export const KV_COMMANDS = [
  verb({
    name: 'put',
    summary: 'Puts the given key into the store',
    usage: 'KEY [VALUE]',
    description:
      "A value that begins with '-' goes after '--': put KEY -- VALUE. Without a value, and without " +
      '--ignore-value, it is read from standard input.',
    flags: PUT_FLAGS,
    run: async (call) => (await import('./kv.ts')).put(call),
  }),
  verb({
    name: 'get',
    summary: 'Gets the key or a range of keys',
    usage: 'KEY [RANGE_END]',
    flags: GET_FLAGS,
    run: async (call) => (await import('./kv.ts')).get(call),
  }),
  verb({
    name: 'del',
    summary: 'Removes the specified key or range of keys [key, range_end)',
    usage: 'KEY [RANGE_END]',
    flags: DEL_FLAGS,
    run: async (call) => (await import('./kv.ts')).del(call),
  }),
  verb({
    name: 'txn',
    summary: 'Txn processes all the requests in one transaction',
    description:
      'Reads three paragraphs, each ended by an empty line: comparisons such as mod("key") > "0", the requests for ' +
      'success, and the requests for failure. Comparisons test value, version, create, mod or lease ' +
      'with =, !=, < or >; requests are put, get and del with their flags.',
    flags: TXN_FLAGS,
    run: async (call) => (await import('./txn.ts')).txn(call),
  }),
  verb({
    name: 'watch',
    summary: 'Watches events stream on keys or prefixes',
    usage: '[KEY] [RANGE_END] [FLAGS] [-- COMMAND ...]',
    description:
      'The command runs once per event, with ETCD_WATCH_REVISION, ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ' +
      'ETCD_WATCH_VALUE in its environment. In interactive mode lines such as "watch KEY [FLAGS]" and "progress" ' +
      'are read from standard input.',
    flags: WATCH_FLAGS,
    run: async (call) => (await import('./watch.ts')).watch(call),
  }),
  verb({
    name: 'compaction',
    summary: 'Compacts the event history in etcd',
    usage: 'REVISION',
    flags: COMPACTION_FLAGS,
    formats: FORMATS,
    run: async (call) => (await import('./kv.ts')).compaction(call),
  }),
];
