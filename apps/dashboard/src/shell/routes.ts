import type { ComponentType } from 'preact';
import { ServicesPage } from '../pages/services/services-page.tsx';

type Route = {
  /** The first segment of the URL. The page reads the rest from `route`. */
  readonly path: string;
  readonly title: string;
  readonly load: () => Promise<ComponentType> | ComponentType;
};

/** The pages, in the order of the navigation. The first is the start page. */
export const ROUTES: readonly Route[] = [
  { path: 'services', title: 'Services', load: () => ServicesPage },
  { path: 'map', title: 'Map', load: async () => (await import('../pages/map/map-page.tsx')).MapPage },
  {
    path: 'history',
    title: 'History',
    load: async () => (await import('../pages/history/history-page.tsx')).HistoryPage,
  },
  { path: 'keys', title: 'Keys', load: async () => (await import('../pages/keys/keys-page.tsx')).KeysPage },
  {
    path: 'config',
    title: 'Config',
    load: async () => (await import('../pages/config/configs-page.tsx')).ConfigsPage,
  },
  {
    path: 'locks',
    title: 'Locks',
    load: async () => (await import('../pages/locks/locks-page.tsx')).LocksPage,
  },
  {
    path: 'members',
    title: 'Members',
    load: async () => (await import('../pages/members/members-page.tsx')).MembersPage,
  },
];
