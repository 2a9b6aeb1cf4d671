/** What the main thread and a worker thread send each other. */
import { ConfigMistake } from '../values/mistake.ts';
import type { TASKS } from './tasks.ts';

export type Tasks = typeof TASKS;

export type Question = { readonly task: keyof Tasks; readonly args: readonly unknown[] };

/** The clone of an error loses its class and its fields, so a mistake travels as its fields. */
export type Answer =
  { readonly result: unknown } | { readonly mistake: object } | { readonly error: unknown };

export async function answer(tasks: Tasks, { task, args }: Question): Promise<Answer> {
  try {
    return { result: await Reflect.apply(tasks[task], undefined, args) };
  } catch (error) {
    return error instanceof ConfigMistake ? { mistake: { ...error, message: error.message } } : { error };
  }
}

/** Returns what the task has returned, or throws what it has thrown. */
export function unwrap<Result>(answered: Answer): Result {
  if ('result' in answered) return answered.result as Result;
  throw 'mistake' in answered ? Object.assign(new ConfigMistake(''), answered.mistake) : answered.error;
}
