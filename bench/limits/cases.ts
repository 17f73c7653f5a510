import { COORDINATION_CASES } from './coordination-cases.ts';
import { DEFINITION_CASES } from './definition-cases.ts';
import { HOST_CASES } from './host-cases.ts';
import { NODE_CASES } from './node-cases.ts';
import type { LimitCases } from './set-up.ts';

export const LIMIT_CASES: LimitCases = {
  ...COORDINATION_CASES,
  ...NODE_CASES,
  ...DEFINITION_CASES,
  ...HOST_CASES,
};
