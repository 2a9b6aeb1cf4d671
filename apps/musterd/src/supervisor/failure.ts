import { CommandFailure, Exit } from '@muster/cli/command-line';
import { SupervisorError } from '@muster/supervisor';

const EXIT_CODES: Record<SupervisorError['kind'], number> = {
  failure: 1,
  mistake: 2,
  rollback: Exit.ROLLED_BACK,
};

/** Gives an error of the supervisor its exit status. Any other error is returned as it is. */
export function convertToFailure(error: Error): Error {
  if (!(error instanceof SupervisorError)) return error;
  return new CommandFailure(error.message, error.jobStatus || EXIT_CODES[error.kind]);
}
