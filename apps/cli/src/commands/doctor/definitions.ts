import { verb } from '../../parser/command.ts';
import { Exit } from '../../process/failure.ts';
import { DOCTOR_FLAGS } from './flags.ts';

export const DOCTOR = verb({
  name: 'doctor',
  summary: 'Checks the cluster from here, and prints a remedy for each finding',
  description:
    'It checks that the members answer and have a leader, alarms, the names and dates of certificates, peer ports, ' +
    'users, compaction, backups, disks, and the addresses of instances. It writes nothing. The exit status is 0 if ' +
    'nothing was found, 1 with findings, and 2 if the cluster could not be examined or the command line is wrong.',
  flags: DOCTOR_FLAGS,
  formats: ['simple', 'json'],
  errorExit: Exit.BAD_CONNECTION,
  run: async (call) => (await import('./doctor.ts')).runDoctor(call),
});
