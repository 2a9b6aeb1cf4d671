import { bool, int, string } from '../../flags/flag.ts';

export const PUT_FLAGS = {
  'ignore-lease': bool('updates the key using its current lease'),
  'ignore-value': bool('updates the key using its current value'),
  lease: string('lease ID (in hexadecimal) to attach to the key', '0'),
  'prev-kv': bool('return the previous key-value pair before modification'),
};

export const GET_FLAGS = {
  consistency: string('Linearizable(l) or Serializable(s)', 'l', { choices: ['l', 's'] }),
  'count-only': bool('Get only the count'),
  'from-key': bool('Get keys that are greater than or equal to the given key using byte compare'),
  'keys-only': bool('Get only the keys'),
  limit: int('Maximum number of results'),
  'max-create-rev': int('Maximum create revision'),
  'max-mod-rev': int('Maximum modification revision'),
  'min-create-rev': int('Minimum create revision'),
  'min-mod-rev': int('Minimum modification revision'),
  order: string('Order of results; ASCEND or DESCEND (ASCEND by default)', '', {
    choices: ['ASCEND', 'DESCEND'],
  }),
  prefix: bool('Get keys with matching prefix'),
  'print-value-only': bool('Only write values when using the "simple" output format'),
  rev: int('Specify the kv revision'),
  'sort-by': string('Sort target; CREATE, KEY, MODIFY, VALUE, or VERSION', '', {
    choices: ['CREATE', 'KEY', 'MODIFY', 'VALUE', 'VERSION'],
  }),
  stream: bool('Stream the response in parts, for ranges that are too large for one message'),
};

export const DEL_FLAGS = {
  all: bool('confirm a range that covers the whole registry, which is under /muster/'),
  'from-key': bool('delete keys that are greater than or equal to the given key using byte compare'),
  prefix: bool('delete keys with matching prefix'),
  'prev-kv': bool('return deleted key-value pairs'),
  range: bool('delete range of keys; two arguments have the same effect without this flag'),
};

export const TXN_FLAGS = {
  interactive: bool('Input transaction in interactive mode', false, { short: 'i' }),
};

export const WATCH_FLAGS = {
  interactive: bool('Interactive mode', false, { short: 'i' }),
  prefix: bool('Watch on a prefix if prefix is set'),
  'prev-kv': bool('get the previous key-value pair before the event happens'),
  'progress-notify': bool('get periodic watch progress notification from server'),
  rev: int('Revision to start watching'),
};

export const COMPACTION_FLAGS = {
  physical: bool("'true' to wait for compaction to physically remove all old revisions"),
};
