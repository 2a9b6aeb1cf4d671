/**
 * Keeps V8 from optimizing undici's parser of HTTP, which is WebAssembly. That takes longer than Node's own start, and the process
 * cannot exit meanwhile. Call it after the command's code has been loaded, because V8 takes no cached code once a flag has changed.
 */
export function skipWasmOptimization(): void {
  // Bun has another engine.
  if (process.versions.bun) return;
  process.getBuiltinModule('node:v8').setFlagsFromString('--no-wasm-dynamic-tiering --no-wasm-tier-up');
}
