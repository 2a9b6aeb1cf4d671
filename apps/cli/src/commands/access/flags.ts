import { bool } from '../../flags/flag.ts';

export const ACCESS_FLAGS = {
  'dry-run': bool('print what would change, and write nothing'),
  'replace-all': bool(
    'apply the file even if it keeps none of the services, users and issuers of the former one',
  ),
  prune: bool('has no effect: what the former file has declared and this one does not is always removed'),
};
