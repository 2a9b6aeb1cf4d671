/** Runs one member: `muster-server [flags]`. */
import { runMember } from './run.ts';

await runMember(process.argv.slice(2), { program: 'muster-server' });
