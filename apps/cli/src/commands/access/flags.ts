import { bool } from '../../flags/flag.ts';

export const ACCESS_FLAGS = {
  'dry-run': bool('print what would change, and write nothing'),
  prune: bool('apply the file even if it keeps none of the services, users and issuers of the former one'),
};
