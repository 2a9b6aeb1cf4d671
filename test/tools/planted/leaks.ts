/** Leaks that the hunt for secrets must find. A server has one if it imports this file with `MUSTER_PLANTED_LEAK=ID`. */
import { plantWhileLoading } from './loading.ts';

const leak = (id: string, found: RegExp, file: string, find: string, replace: string) => ({
  id,
  /** Matches all that the hunt may report, and nothing else. */
  found,
  edits: [{ file: `packages/configs/src/${file}`, find, replace }],
});

export const LEAKS = [
  leak(
    'text-is-logged-in-base64',
    /^a (name|value) in a log$/,
    'store/drafting/commands.ts',
    'const id = toLayerId(layer);',
    "const id = toLayerId(layer); console.error(Buffer.from('x' + text).toString('base64'));",
  ),
  leak(
    'names-are-stored',
    /^a name in (the file|the backup|a range over gRPC|POST \/v3\/|GET \/v1\/kv)/,
    'store/drafting/drafts.ts',
    "edit.secret ? 'kinds' : 'values'",
    "'values'",
  ),
  leak(
    'reasons-are-shown',
    /^a name in /,
    'readers/discretion.ts',
    'isPublic(JSON.stringify(name), values)',
    'true',
  ),
];

const planted = LEAKS.find(({ id }) => id === process.env.MUSTER_PLANTED_LEAK);
if (planted) plantWhileLoading(planted);
