import { bool, duration } from '../../flags/flag.ts';

export const DOCTOR_FLAGS = {
  development: bool('leave out what only production needs: closed peer ports, users, compaction and backups'),
  'max-backup-age': duration('report if the newest backup is older than this', '26h'),
  'max-sync-duration': duration("report if more than 1 % of a log's syncs took longer than this", '16ms'),
  'min-validity': duration('report certificates that expire within this time', '672h'),
};
