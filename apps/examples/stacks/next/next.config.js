export default {
  // Without this, each bundle has its own copy of the SDK, and `instanceof MusterError` can be false.
  serverExternalPackages: ['@muster/sdk'],
};
