/** Edits sources while they are loaded, with `node --import` of this file. */
import { plantWhileLoading } from '../planted/loading.ts';
import { plantedBug } from './planted.ts';

/** So that a short run fills many segments; not so small that a large value has one of its own. */
const SEGMENT_BYTES = '24 * 1024';

plantWhileLoading({
  id: 'small-segments',
  edits: [
    {
      file: 'packages/disk/src/wal/open.ts',
      find: 'const SEGMENT_BYTES_DEFAULT: number = 16 * 1024 * 1024;',
      replace: `const SEGMENT_BYTES_DEFAULT: number = ${SEGMENT_BYTES};`,
    },
  ],
});
const id = process.env.MUSTER_PLANTED ?? '';
if (id !== '') plantWhileLoading(plantedBug(id));
