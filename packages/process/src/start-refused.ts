/** The program cannot start, for a reason that the operator can fix. The message is printed without a stack trace. */
export class StartRefused extends Error {
  override readonly name = 'StartRefused';
  readonly exitCode: number;
  /** Whether to print the usage too. */
  readonly usage: boolean;
  /** An extra line to print after the message, if not empty. */
  readonly hint: string;

  constructor(
    message: string,
    options: ErrorOptions & {
      readonly exitCode?: number;
      readonly usage?: boolean;
      readonly hint?: string;
    } = {},
  ) {
    super(message, options);
    this.exitCode = options.exitCode ?? 1;
    this.usage = options.usage ?? false;
    this.hint = options.hint ?? '';
  }
}
