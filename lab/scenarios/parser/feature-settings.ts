import type { SettingsSection } from '../features/contract.ts';
import { features } from '../features/list.ts';

/**
 * Adds the features' settings to the schemas of one section, in the order of the features. The result keeps the type
 * of `own`, because the parser passes the other values on without reading them.
 */
export function withFeatureSettings<Shape extends object>(section: SettingsSection, own: Shape): Shape {
  const entries: [string, unknown][] = Object.entries(own);
  for (const { settings } of features) {
    const before = entries.findIndex(([key]) => key === settings?.listedBefore);
    entries.splice(before < 0 ? entries.length : before, 0, ...Object.entries(settings?.[section] ?? {}));
  }
  return Object.fromEntries(entries) as Shape;
}
