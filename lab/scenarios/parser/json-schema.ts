import { z } from 'zod';
import { scenarioSchema } from './schema.ts';

/** Returns the JSON Schema of scenario files as text. Editors use it to complete and validate the YAML. */
export function scenarioJsonSchema(): string {
  const schema = z.toJSONSchema(scenarioSchema, { io: 'input', target: 'draft-7', reused: 'inline' });
  return `${JSON.stringify(schema, null, 2)}\n`;
}
