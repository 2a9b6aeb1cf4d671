/** Starts Swagger UI on the OpenAPI document of the server that served this page. */

/** The server's URL, including any path prefix of a proxy. */
const server = new URL('..', import.meta.url).href.replace(/\/$/, '');

/** Swagger UI shows a response once it has ended, and that of a watch never does. */
const STREAMS = ['/v1/watch'];

function forForms(spec) {
  // A key's value may have any content type. For those that the document lists, Swagger UI offers no field for plain text.
  const value = spec.components.requestBodies.Value;
  value.content = { 'text/plain': { schema: { type: 'string' }, example: 'hello' }, ...value.content };
  // The document's server is `/`, which would lose the prefix.
  return { ...spec, servers: [{ url: server }] };
}

const adapt = () => ({
  statePlugins: {
    spec: {
      wrapActions: {
        updateJsonSpec: (update) => (spec) => update(forForms(spec)),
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
