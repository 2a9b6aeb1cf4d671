import { build } from 'esbuild';

await build({
  entryPoints: ['server.js'],
  outfile: 'dist/server.mjs',
  bundle: true,
  platform: 'node',
  format: 'esm',
  // The SDK depends on undici, which is CommonJS and loads Node's modules with `require`.
  banner: { js: "const require = process.getBuiltinModule('module').createRequire(import.meta.url);" },
});
