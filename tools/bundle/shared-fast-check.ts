import type { Plugin } from 'rolldown';

/** The wrapper of `kontiki/lab` imports this file before the bundle. */
export const FAST_CHECK_FILE = 'wrappers/lab/fast-check.mjs';
const STORED = 'globalThis[Symbol.for("kontiki.fastCheck")]';
const REQUIRED = 'require("fast-check")';

/**
 * A plugin that gives the bundle the ES module of fast-check, if the lab was imported. The CommonJS build has a global
 * configuration of its own, so it would ignore the seed that an application's setup file has set.
 */
export const sharedFastCheck: Plugin = {
  name: 'shared-fast-check',
  renderChunk: {
    filter: { code: REQUIRED },
    handler: (code) => code.replace(REQUIRED, `${STORED} ?? ${REQUIRED}`),
  },
  generateBundle() {
    const source = `import fc from 'fast-check';\n\n${STORED} = fc;\n`;
    this.emitFile({ type: 'asset', fileName: FAST_CHECK_FILE, source });
  },
};
