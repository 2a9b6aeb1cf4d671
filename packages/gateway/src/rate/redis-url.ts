/** Validates `--redis-url`. ioredis would treat a malformed value as the path of a socket. */
export function isRedisUrl(text: string): boolean {
  if (!/^rediss?:\/\/[^/]/.test(text)) return false;
  try {
    // ioredis decodes the user and the password, and throws for a stray %.
    decodeURIComponent(text);
    return new URL(text).hostname !== '';
  } catch {
    return false;
  }
}
