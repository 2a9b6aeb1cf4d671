import { fileURLToPath } from 'node:url';
import { build, defineConfig, type Plugin } from 'vite';

const SDK = fileURLToPath(new URL('./src/sdk.ts', import.meta.url));

/**
 * The SDK for pages without a bundler, which members serve as `/sdk.js`: one file that imports nothing. It is built
 * separately, because one build would share chunks between the two.
 */
function sdk(): Plugin {
  return {
    name: 'muster-sdk',
    apply: 'build',
    async generateBundle() {
      const built = await build({
        configFile: false,
        logLevel: 'warn',
        build: {
          target: 'es2023',
          write: false,
          modulePreload: { polyfill: false },
          rolldownOptions: { input: SDK, preserveEntrySignatures: 'strict' },
        },
      });
      const [file, ...others] = 'output' in built ? built.output : [];
      if (file?.type !== 'chunk' || others.length > 0) throw new Error('expected the SDK as one script');
      this.emitFile({ type: 'asset', fileName: 'sdk.js', source: file.code });
    },
  };
}

export default defineConfig({
  // The page may be below a path of a proxy.
  base: './',
  plugins: [sdk()],
  build: { target: 'es2023', outDir: 'dist', emptyOutDir: true, assetsInlineLimit: 0 },
  // While developing, a member's API is behind the same origin as the page.
  server: { proxy: { '/v1': { target: 'http://127.0.0.1:2379', ws: true } } },
});
