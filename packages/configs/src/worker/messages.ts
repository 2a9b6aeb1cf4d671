/** What the main thread and a worker thread send each other. */
import { KvError } from '@muster/contract';
import { ConfigTextError } from '../values/syntax/mistake.ts';
import type { TASKS } from './tasks.ts';

export type Tasks = typeof TASKS;

export type TaskRequest = { readonly task: keyof Tasks; readonly args: readonly unknown[] };

/** The clone of an error loses its class and its fields, so mistakes and refusals travel as their fields. */
export type TaskReply =
  | { readonly result: unknown }
  | { readonly mistake: object }
  | { readonly refusal: Pick<KvError, 'code'> & { readonly detail: string } }
  | { readonly error: unknown };

export async function answer(tasks: Tasks, { task, args }: TaskRequest): Promise<TaskReply> {
  try {
    return { result: await Reflect.apply(tasks[task], undefined, args) };
  } catch (error) {
    if (error instanceof KvError)
      return { refusal: { code: error.code, detail: error.detail ?? error.message } };
    return error instanceof ConfigTextError ? { mistake: { ...error, message: error.message } } : { error };
  }
}

/** Returns what the task has returned, or throws what it has thrown. */
export function unwrap<Result>(answered: TaskReply): Result {
  if ('result' in answered) return answered.result as Result;
  if ('refusal' in answered) throw new KvError(answered.refusal.code, answered.refusal);
  throw 'mistake' in answered ? Object.assign(new ConfigTextError(''), answered.mistake) : answered.error;
}
