import type { Problem } from '@muster/contract';
import { MusterError } from '../core/errors.ts';

/** Throws the error. If the server does not know the request's path, the error says why. */
export function explainUnknownPath(error: unknown): never {
  if (!(error instanceof MusterError)) throw error;
  const problem = error.problem as Problem | undefined;
  if (problem?.errors?.[0]?.code !== 'UNKNOWN_PATH') throw error;

  const lack = `the registry at ${error.endpoint} is older than this client, and does not offer ${problem.instance ?? 'this path'}`;
  const detail = `${lack}: upgrade the registry, or correct the path if it is your own`;
  throw MusterError.fromProblem({ ...problem, detail }, error.status, error.endpoint);
}
