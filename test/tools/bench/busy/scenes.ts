/** How the instances of a busy service behave. Each works on `workers` requests at a time, and queues the rest. */
type Scene = {
  readonly title: string;
  readonly workers: number;
  getSlowdown(index: number, count: number): number;
};

export const SCENES = {
  even: { title: 'Equal instances', workers: 2, getSlowdown: () => 1 },
  uneven: {
    title: 'A third are half as fast',
    workers: 2,
    getSlowdown: (i, count) => (3 * i < count ? 2 : 1),
  },
  noisy: {
    title: 'One after another is slow for a second',
    workers: 2,
    getSlowdown: (i, count) => (Math.floor(Date.now() / 1000) % count === i ? 5 : 1),
  },
  blocking: { title: 'The work blocks the event loop', workers: 1, getSlowdown: () => 1 },
} satisfies Record<string, Scene>;

export type SceneName = keyof typeof SCENES;

/** Each scene has a second service with this suffix, whose instances are the same but take no load probes. */
export const UNPROBED = '-unprobed';
