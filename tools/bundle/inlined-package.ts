import { readFileSync } from 'node:fs';
import type { Plugin } from 'rolldown';

/** This package has no CommonJS form, and Jest cannot `require` an ES module. So the bundle holds a copy. */
export const INLINED_PACKAGE = 'fast-string-truncated-width';

/** A plugin that ships the licence of that copy. */
export const inlinedLicence: Plugin = {
  name: 'inlined-licence',
  generateBundle() {
    const source = readFileSync(`node_modules/${INLINED_PACKAGE}/license`, 'utf8');
    this.emitFile({ type: 'asset', fileName: `cjs/${INLINED_PACKAGE}.LICENSE`, source });
  },
};
