/** Warns that tests will be skipped for want of a program. In CI it throws, so that no check is left out unnoticed. */
export function missing(program: string): undefined {
  const text = `${program} is missing: npm run setup:interop installs it`;
  if (process.env.CI === 'true') throw new Error(text);
  console.error(text);
}
