/** Lets a test and its children import TypeScript. The bundled programs get Node 20 as it is. */
import { register } from 'node:module';

if (!process.argv[1]?.startsWith(process.env.PROGRAMS_UNDER_TEST))
  register(new URL('./loader.mjs', import.meta.url));
