/** Applies the body of a `PATCH` to the text of a layer. */
import { isObject } from '@muster/base';
import { type ConfigFormat, extendPath } from '@muster/contract';
import { ConfigTextError, type FieldEdit, parseConfig, patchText } from '../values/index.ts';
import { readTree, type TreeMembers, writeTree } from '../values/syntax/tree.ts';

const EXPECTED = 'expected a JSON merge patch, or a list such as [{"path": "limits.rate", "value": "30"}]';

/** Returns the new text. `patch` is JSON: a merge patch as in RFC 7396, or a list of `ConfigFieldEdit`. */
export async function patch(format: ConfigFormat, source: string, body: string): Promise<string> {
  const json = await parseConfig('json', body).catch((error: Error) => {
    throw new ConfigTextError(`${EXPECTED}: ${error.message}`);
  });
  const tree = readTree(json);
  const edits = tree instanceof Map ? listMergeEdits('', tree) : readFieldEdits(JSON.parse(json));
  if (edits.length === 0) throw new ConfigTextError('the patch names no field');

  return patchText(format, source, edits);
}

function listMergeEdits(parent: string, members: TreeMembers): FieldEdit[] {
  return [...members].flatMap(([name, member]): FieldEdit[] => {
    const path = extendPath(parent, name);
    if (member instanceof Map) return listMergeEdits(path, member);
    return [member === null ? { path } : { path, value: writeTree(member), isJson: true }];
  });
}

function readFieldEdits(list: unknown): FieldEdit[] {
  if (Array.isArray(list) && list.every(isFieldEdit)) return list;
  throw new ConfigTextError(EXPECTED);
}

/** A misspelt `value` must not remove the field. */
function isFieldEdit(item: unknown): item is FieldEdit {
  if (!isObject(item)) return false;

  const { path, value = '', ...others } = item;
  return (
    typeof path === 'string' && path !== '' && typeof value === 'string' && Object.keys(others).length === 0
  );
}
