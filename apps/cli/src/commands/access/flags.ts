import { bool } from '../../flags/flag.ts';

export const ACCESS_FLAGS = {
  'dry-run': bool('print what would change, and write nothing'),
  prune: bool('remove the services, users and issuers that an earlier file declared and this one does not'),
};
