/** Returns the result of `attempt`, or `otherwise` if it throws. */
export function orElse<T, U = T>(attempt: () => T, otherwise: U): T | U {
  try {
    return attempt();
  } catch {
    return otherwise;
  }
}
