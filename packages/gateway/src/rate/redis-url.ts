/** Validates `--redis-url`. ioredis would treat a malformed value as the path of a socket. */
export function isRedisUrl(text: string): boolean {
  return /^rediss?:\/\/[^/]/.test(text) && URL.canParse(text) && new URL(text).hostname !== '';
}
