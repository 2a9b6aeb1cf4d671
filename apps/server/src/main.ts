/** Runs one member: `muster-server [flags]`. */
import { useCompileCache } from './compile-cache.ts';

// The cache serves only modules that are loaded after this call, so the import below must not be static.
useCompileCache();
const { runMember } = await import('./run.ts');
await runMember(process.argv.slice(2), { program: 'muster-server' });
