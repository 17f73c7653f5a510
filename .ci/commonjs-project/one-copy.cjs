// Fails unless `require` and `import` return the same classes.
const assert = require('node:assert/strict');
const { KontikiError } = require('kontiki');

import('kontiki').then((imported) => assert.equal(imported.KontikiError, KontikiError));
