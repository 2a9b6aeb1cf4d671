import { bool, duration, string } from '../../flags/flag.ts';

export const DOCTOR_FLAGS = {
  'access-file': string('report where users, roles and issuers differ from this access file'),
  development: bool('leave out what only production needs: closed peer ports, users, compaction and backups'),
  'max-backup-age': duration('report if the newest backup is older than this', '26h'),
  'max-sync-duration': duration("report if more than 1 % of a log's syncs took longer than this", '16ms'),
  'min-validity': duration('report certificates that expire within this time', '672h'),
};
