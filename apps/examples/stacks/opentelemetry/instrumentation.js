// Spans go to OTEL_EXPORTER_OTLP_ENDPOINT, or to the terminal with OTEL_TRACES_EXPORTER=console.
import { createRequire, syncBuiltinESMExports } from 'node:module';
import { HttpInstrumentation } from '@opentelemetry/instrumentation-http';
import { UndiciInstrumentation } from '@opentelemetry/instrumentation-undici';
import { NodeSDK } from '@opentelemetry/sdk-node';

const sdk = new NodeSDK({ instrumentations: [new HttpInstrumentation(), new UndiciInstrumentation()] });
sdk.start();

// The instrumentation patches `node:http` when it is first required, which an `import` does not do.
createRequire(import.meta.url)('node:http');
syncBuiltinESMExports();
