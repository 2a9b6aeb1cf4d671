// Plain JavaScript, so that the cache of compiled code is on before the first TypeScript file is read.
import module from 'node:module';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';

if (!process.env.NODE_COMPILE_CACHE) {
  // Use the user's own cache: anybody could plant compiled code in a shared one.
  const caches = process.env.XDG_CACHE_HOME || join(homedir(), '.cache');
  if (isAbsolute(caches)) module.enableCompileCache(join(caches, 'muster', 'code'));
}
// Deprecation warnings from libraries are of no use to the person running a command.
process.noDeprecation = true;
const { main } = await import('./main.ts');
await main();
