import { readFileSync, realpathSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { formatNotices } from '@muster/dev/licenses';
import { build, defineConfig, type Plugin } from 'vite';

const SDK = fileURLToPath(new URL('./src/sdk.ts', import.meta.url));

/**
 * The SDK for pages without a bundler, which members serve as `/sdk.js`: one file that imports nothing. It is built
 * separately, because one build would share chunks between the two. `licenses.txt` covers both.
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
          target: 'es2025',
          write: false,
          modulePreload: { polyfill: false },
          rolldownOptions: { input: SDK, preserveEntrySignatures: 'strict' },
        },
      });
      const [file, ...others] = 'output' in built ? built.output : [];
      if (file?.type !== 'chunk' || others.length > 0) throw new Error('expected the SDK as one script');
      this.emitFile({ type: 'asset', fileName: 'sdk.js', source: file.code });
      const source = formatNotices([...this.getModuleIds(), ...file.moduleIds]);
      this.emitFile({ type: 'asset', fileName: 'licenses.txt', source });
    },
  };
}

/** Adds Swagger UI to the page in `public/docs`. Its files are copied as they were published, which takes no time. */
function apiViewer(): Plugin {
  const folder = realpathSync(new URL('./node_modules/swagger-ui-dist', import.meta.url));
  const read = (name: string) => readFileSync(`${folder}/${name}`, 'utf8');
  return {
    name: 'muster-api-viewer',
    apply: 'build',
    generateBundle() {
      const emit = (name: string, source: string) =>
        this.emitFile({ type: 'asset', fileName: `docs/${name}`, source });
      // The source maps are left out.
      for (const name of ['swagger-ui-bundle.js', 'swagger-ui.css'])
        emit(name, read(name).replace(/\n\/[/*]# sourceMappingURL=.*\s*$/, ''));
      emit('licenses.txt', formatNotices([folder]) + read('swagger-ui-bundle.js.LICENSE.txt'));
    },
  };
}

export default defineConfig({
  // The page may be below a path of a proxy.
  base: './',
  plugins: [sdk(), apiViewer()],
  build: {
    target: 'es2025',
    outDir: 'dist',
    emptyOutDir: true,
    assetsInlineLimit: 0,
  },
  // While developing, a member's API is behind the same origin as the page.
  server: { proxy: { '^/(v1|v3|livez|readyz)': { target: 'http://127.0.0.1:2379', ws: true } } },
});
