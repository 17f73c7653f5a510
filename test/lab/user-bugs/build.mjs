// The build under test. run.mjs names it in USER_BUGS_BUILD.
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const dir = process.env.USER_BUGS_BUILD;
const load = (file) => import(pathToFileURL(`${dir}/dist/${file}`).href);
export const {
  CommandRefused,
  OutcomeUnknown,
  cell,
  defineStateMachine,
  queue,
  table,
  unique,
  encodeItems,
  decodeItems,
} = await load('src/index.js');
export const { fc, underFaults, simulate, serviceUnderFaults, checkHistory, History, registers } =
  await load('lab/index.js');
export const { z } = createRequire(`${dir}/package.json`)('zod');
/** The option `seed`, or nothing for the default seed. */
export const seeded = (seed) => (seed === undefined ? {} : { seed });
