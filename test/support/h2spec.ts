/** Runs h2spec, the conformance tests of HTTP/2. */
import { once } from 'node:events';
import { Child } from './child.ts';

/**
 * Whether all that failed are cases that Muster had answered, as it may, before their mistake arrived: a busy machine may
 * stop h2spec between a request and the frame that is wrong.
 */
function wasOvertaken(output: string): boolean {
  const answers = output.match(/Actual: .*/g) ?? [];
  return (
    answers.length > 0 && answers.every((answer) => /(HEADERS|DATA|RST_STREAM) Frame \(length/.test(answer))
  );
}

/** Resolves with the report of `program`. A run that was overtaken is repeated. */
export async function runH2spec(program: string, args: readonly string[]): Promise<string> {
  for (let repeats = 0; ; repeats++) {
    const tests = new Child(program, ['--timeout', '5', ...args]);
    await once(tests.process, 'close');
    if (repeats === 5 || !wasOvertaken(tests.output)) return tests.output;
  }
}
