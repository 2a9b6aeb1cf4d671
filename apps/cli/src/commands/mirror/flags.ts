import { bool, filePath, int, string } from '../../flags/flag.ts';

export const MIRROR_FLAGS = {
  'dest-cacert': filePath('Verify certificates of TLS enabled secure servers using this CA bundle'),
  'dest-cert': filePath('Identify secure client using this TLS certificate file for the destination cluster'),
  'dest-insecure-transport': bool('Disable transport security for client connections', true),
  'dest-key': filePath('Identify secure client using this TLS key file'),
  'dest-password': string('Destination password for authentication'),
  'dest-user': string('Destination username[:password] for authentication'),
  'dest-prefix': string(
    'destination prefix to mirror a prefix to a different prefix in the destination cluster',
  ),
  'max-txn-ops': int('Maximum number of operations permitted in a transaction during syncing updates', 128),
  'no-dest-prefix': bool('mirror key-values to the root of the destination cluster'),
  prefix: string('Key-value prefix to mirror'),
  'skip-config-layers': bool(
    'Go on although configurations are not copied, apart from their keys under config/',
  ),
  rev: int('Specify the kv revision to start to mirror'),
};
