import { fileURLToPath } from 'node:url';

export function pathOf(location: string | URL): string {
  return typeof location === 'string' ? location : fileURLToPath(location.href);
}
