/** Reads a little of a backup, without a copy. */
import { fromBinary } from '@bufbuild/protobuf';
import { utf8Text } from '@muster/base';
import { fileSource } from '../bolt/source.ts';
import { KeyValueSchema } from './gen/backend_pb.js';
import { parseRevisionKey } from './import-buckets.ts';
import { openBolt } from './status.ts';

type Peek<T> = {
  /** Whether authentication is on. */
  readonly hasLogins: boolean;
  /** What was read from the newest values of the keys. */
  readonly values: ReadonlyMap<string, T>;
};

/** `read` returns what to keep of a key, if anything. Throws for a file that is damaged. It does not check the hash. */
export function peekBackup<T>(
  path: string,
  read: (key: string, value: Uint8Array) => T | undefined,
): Peek<T> {
  const values = new Map<string, T>();
  let hasLogins = false;

  const noteRevision = (revisionKey: Uint8Array, record: Uint8Array): void => {
    const { key, value } = fromBinary(KeyValueSchema, record);
    const name = utf8Text(key);
    const kept = parseRevisionKey(revisionKey).deleted ? undefined : read(name, value);
    if (kept === undefined) values.delete(name);
    else values.set(name, kept);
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
