import { bool, int, string } from '../../flags/flag.ts';
import { FORMATS } from '../../flags/globals.ts';
import { type Command, verb } from '../../parser/command.ts';

/** Flags of commands that write to a second cluster. */
export const DESTINATION_FLAGS = {
  'dest-cacert': string('Verify certificates of TLS enabled secure servers using this CA bundle', '', {
    file: true,
  }),
  'dest-cert': string(
    'Identify secure client using this TLS certificate file for the destination cluster',
    '',
    {
      file: true,
    },
  ),
  'dest-insecure-transport': bool('Disable transport security for client connections', true),
  'dest-key': string('Identify secure client using this TLS key file', '', { file: true }),
  'dest-password': string('Destination password for authentication'),
  'dest-user': string('Destination username[:password] for authentication'),
};

export const MIRROR_FLAGS = {
  ...DESTINATION_FLAGS,
  'dest-prefix': string(
    'destination prefix to mirror a prefix to a different prefix in the destination cluster',
  ),
  'max-txn-ops': int('Maximum number of operations permitted in a transaction during syncing updates', 128),
  'no-dest-prefix': bool('mirror key-values to the root of the destination cluster'),
  prefix: string('Key-value prefix to mirror'),
  rev: int('Specify the kv revision to start to mirror'),
};

export const IMPORT_FLAGS = {
  ...DESTINATION_FLAGS,
  auth: bool('also copy roles and users; users get random passwords, since theirs cannot be read'),
  follow: bool('keep copying changes from the source until stopped', true),
  marker: string('key at the destination that records the progress (default /muster/import/<cluster id>)'),
  'max-txn-ops': int('Maximum number of operations in one transaction at the destination', 128),
  overwrite: bool(
    'when resuming, make the destination equal to the source, and discard what clients wrote there',
  ),
  prefix: string('Only keys with this prefix'),
};

export const COPY_COMMANDS: readonly Command[] = [
  verb({
    name: 'import',
    summary: 'Copies a live etcd cluster into another one, then follows it',
    usage: '[options] <destination>',
    description:
      'From the cluster of --endpoints to <destination>. Keys keep their order of creation and their leases. What the ' +
      'source still has of its history is replayed; what was compacted away is copied as it stands. Run again, ' +
      'an interrupted import resumes where it stopped.',
    flags: IMPORT_FLAGS,
    formats: FORMATS,
    run: async (call) => (await import('./import.ts')).importCluster(call),
  }),
  verb({
    name: 'make-mirror',
    summary: 'Makes a mirror at the destination etcd cluster',
    usage: '[options] <destination>',
    flags: MIRROR_FLAGS,
    formats: FORMATS,
    run: async (call) => (await import('./mirror.ts')).makeMirror(call),
  }),
];
