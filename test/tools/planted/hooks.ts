/**
 * Puts one planted bug into the sources while they are loaded: `MUSTER_PLANTED=<id>`, with `node --import` of this file.
 * Nothing in the packages knows of it. Without an id nothing is changed.
 */
import { CATALOGUE } from './catalogue.ts';
import { plantWhileLoading } from './loading.ts';

const id = process.env.MUSTER_PLANTED ?? '';

if (id !== '') {
  const planted = CATALOGUE.find((each) => each.id === id);
  if (!planted) throw new Error(`no planted bug ${id}`);
  const waiting = plantWhileLoading(planted);
  // What was never loaded was not tried.
  process.on('exit', () => {
    if (waiting.size === 0) return;
    console.error(`planted bug ${id}: ${[...waiting].join(', ')} was not loaded`);
    process.exitCode = 2;
  });
}
