/** Starts Swagger UI on the OpenAPI document of the server that served this page. */

/** The server's URL, including any path prefix of a proxy. */
const server = new URL('..', import.meta.url).href.replace(/\/$/, '');

/** Swagger UI shows a response once it has ended, and that of a watch never does. */
const STREAMS = ['/v1/watch'];

const adapt = () => ({
  statePlugins: {
    spec: {
      wrapActions: {
        // The document's server is `/`, which would lose the prefix.
        updateJsonSpec: (update) => (spec) => update({ ...spec, servers: [{ url: server }] }),
      },
      wrapSelectors: {
        allowTryItOutFor: (allow) => (_state, path, method) => !STREAMS.includes(path) && allow(path, method),
      },
    },
  },
});

const dark = matchMedia('(prefers-color-scheme: dark)');
const followTheme = () => document.documentElement.classList.toggle('dark-mode', dark.matches);
dark.addEventListener('change', followTheme);
followTheme();

globalThis.SwaggerUIBundle({
  dom_id: '#viewer',
  url: `${server}/openapi.json`,
  plugins: [adapt],
  deepLinking: true,
  displayRequestDuration: true,
  defaultModelsExpandDepth: 0,
  // By default the document's URL is sent to a public validator.
  validatorUrl: null,
});
