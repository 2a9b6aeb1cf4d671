/** Reads a little of a backup, without a copy. */
import { fromBinary } from '@bufbuild/protobuf';
import { utf8Text } from '@muster/base';
import { fileSource } from '../bolt/source.ts';
import { KeyValueSchema } from './gen/backend_pb.js';
import { parseRevisionKey } from './import-buckets.ts';
import { openBolt } from './status.ts';

type Peek = {
  /** Whether authentication is on. */
  readonly hasLogins: boolean;
  /** The newest values of the keys under the prefix. */
  readonly values: ReadonlyMap<string, Uint8Array>;
};

/** Throws for a file that is damaged. It does not check the hash. */
export function peekBackup(path: string, prefix: string): Peek {
  const values = new Map<string, Uint8Array>();
  let hasLogins = false;

  const noteRevision = (revisionKey: Uint8Array, record: Uint8Array): void => {
    const { key, value } = fromBinary(KeyValueSchema, record);
    const name = utf8Text(key);
    if (!name.startsWith(prefix)) return;
    if (parseRevisionKey(revisionKey).deleted) values.delete(name);
    else values.set(name, Uint8Array.from(value));
  };

  const source = fileSource(path);
  try {
    for (const { name, entries } of openBolt(source, path).buckets()) {
      if (name.toString() === 'key') for (const [key, value] of entries()) noteRevision(key, value);
      if (name.toString() === 'auth')
        for (const [key, value] of entries())
          hasLogins ||= key.toString() === 'authEnabled' && value[0] === 1;
    }
  } finally {
    source.close();
  }
  return { hasLogins, values };
}
