import * as fc from 'fast-check';
import { underFaults } from 'kontiki/lab';
import { test } from 'vitest';
import { Inventory } from '../../examples/inventory/inventory.ts';

test('stock is never sold twice', () =>
  underFaults({
    stateMachine: () => new Inventory(),
    commands: fc.record({
      kind: fc.constantFrom('reserve', 'release'),
      sku: fc.constantFrom('a', 'b'),
      n: fc.nat(5),
    }),
    invariant: (inventory) => inventory.reserved <= inventory.stock,
    runs: 1,
  }));
