/**
 * Histories as text, one operation a line, so that a reader sees what is wrong with them:
 *
 *     0-1 put x=a #2                                       from 0 to 1, answered at revision 2
 *     2-3 get x: a@2 #2                                    the value, written at revision 2
 *     2-3 get x: c@7v3c5 #9                                its third version, created at revision 5
 *     2-3 get x, delete y: none, 0 #9                      one transaction
 *     4-5 if x.value=a & y.mod<7 then put x=b else get x: yes #3
 *     6-  put x=d                                          never answered
 *     7-8 serializable get x: b@3v2c2 #3
 */
import type { Action, Answer, Compare, Operation, Seen } from '../model/history.ts';

type Result = Answer['results'][number];

export function historyOf(text: string): Operation[] {
  return text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '')
    .map(operationOf);
}

const LINE =
  /^(\d+)-(\d*) (serializable )?(?:if (.+) then )?(.+?)(?: else (.+?))?(?:: ([^#]+))?(?: #(\d+))?$/;

function operationOf(line: string, client: number): Operation {
  const [, call, end, serializable, conditions, yes = '', no, answers, revision] = LINE.exec(line) ?? [];
  if (call === undefined) throw new Error(`not an operation: ${line}`);
  if ((end === '') !== (revision === undefined))
    throw new Error(`an answer has an end and a revision: ${line}`);
  const success = actionsOf(yes);
  const failure = no === undefined ? [] : actionsOf(no);
  return {
    client,
    call: Number(call),
    return: end === '' ? Number(call) + 1 : Number(end),
    ...(conditions !== undefined && { compare: conditions.split(' & ').map(compareOf) }),
    success,
    ...(failure.length > 0 && { failure }),
    ...(serializable !== undefined && { serializable: true }),
    ...(revision !== undefined && {
      answer: {
        revision: Number(revision),
        ...resultsOf(answers?.trim().split(', ') ?? [], conditions !== undefined, success, failure),
      },
    }),
  };
}

/** A word for each read and each deletion, behind whether the conditions held if there are any. */
function resultsOf(
  words: string[],
  conditional: boolean,
  success: readonly Action[],
  failure: readonly Action[],
): Omit<Answer, 'revision'> {
  const succeeded = conditional ? words.shift() === 'yes' : undefined;
  const results = (succeeded === false ? failure : success).map(
    (action): Result => (action.type === 'put' ? { type: 'put' } : resultOf(action, words.shift())),
  );
  if (words.length > 0) throw new Error(`answers without a question: ${words}`);
  return { results, ...(succeeded !== undefined && { succeeded }) };
}

function actionsOf(text: string): Action[] {
  if (text === 'nothing') return [];
  return text.split(', ').map((word): Action => {
    const [, type, key = '', value = ''] = /^(get|put|delete) (\w+)(?:=(\w+))?$/.exec(word) ?? [];
    if (type === 'put') return { type, key, value };
    if (type === 'get' || type === 'delete') return { type, key };
    throw new Error(`not an action: ${word}`);
  });
}

function resultOf({ type, key }: Action, word: string | undefined): Result {
  if (word === undefined) throw new Error(`no answer to ${type} ${key}`);
  return type === 'get' ? { type, seen: seenOf(word) } : { type: 'delete', deleted: Number(word) };
}

function seenOf(word: string): Seen {
  if (word === 'none') return undefined;
  const [, value = '', mod, version = '1', create = mod] = /^(\w+)@(\d+)(?:v(\d+)c(\d+))?$/.exec(word) ?? [];
  if (mod === undefined) throw new Error(`not what a read saw: ${word}`);
  return { value, modRevision: Number(mod), version: Number(version), createRevision: Number(create) };
}

const RESULTS = { '=': 'equal', '!=': 'notEqual', '<': 'less', '>': 'greater' } as const;

function compareOf(text: string): Compare {
  const [, key = '', target, result, operand = ''] = /^(\w+)\.(\w+)(=|!=|<|>)(\w+)$/.exec(text) ?? [];
  if (target === undefined) throw new Error(`not a condition: ${text}`);
  return {
    key,
    target: target as Compare['target'],
    result: RESULTS[result as keyof typeof RESULTS],
    operand: target === 'value' ? operand : Number(operand),
  };
}
