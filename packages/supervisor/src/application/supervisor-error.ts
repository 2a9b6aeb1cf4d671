/** A command of the supervisor has not reached its goal. The message tells the user why. */
export class SupervisorError extends Error {
  override readonly name = 'SupervisorError';
  /** A `mistake` is in the command or in the file, and a `rollback` is the verdict on a canary. */
  readonly kind: 'failure' | 'mistake' | 'rollback';
  /** The exit status of the job whose failure this is. */
  readonly jobStatus: number | undefined;

  constructor(message: string, kind: SupervisorError['kind'] = 'failure', jobStatus?: number) {
    super(message);
    this.kind = kind;
    this.jobStatus = jobStatus;
  }
}
