import { registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';
import { type Planted, plant } from './planted.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));

/** Edits sources that are loaded from now on. Returns the files that were not yet. */
export function plantWhileLoading(planted: Pick<Planted, 'id' | 'edits'>): ReadonlySet<string> {
  const waiting = new Set(planted.edits.map(({ file }) => file));
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      if (!url.startsWith('file:')) return loaded;
      const file = fileURLToPath(url).replace(root, '');
      if (!planted.edits.some((edit) => edit.file === file)) return loaded;
      waiting.delete(file);
      const text = Buffer.from(loaded.source as Uint8Array).toString('utf8');
      return { ...loaded, source: plant(text, planted, file) };
    },
  });
  return waiting;
}
