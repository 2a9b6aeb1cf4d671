/** Says why a command for a cluster does not go on, and what mends that. The status 2 marks a wrong command line. */
export class Refusal extends Error {
  readonly status: number;

  constructor(message: string, status = 1) {
    super(message);
    this.status = status;
  }
}
