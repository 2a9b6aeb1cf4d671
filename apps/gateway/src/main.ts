/** Runs the stand-alone gateway from a clone, as `musterd gateway` does from the package. */
import { runGateway } from './run.ts';

await runGateway(process.argv.slice(2));
