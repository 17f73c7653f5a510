import type { ScenarioDocument, Settings } from '../../../generators/document.ts';

/** Adds keys to `workload.service`. */
export function withSettings(document: ScenarioDocument, settings: Settings): ScenarioDocument {
  const { workload } = document;
  return { ...document, workload: { ...workload, service: { ...Object(workload.service), ...settings } } };
}
