import type { Action } from './action.ts';
import { news, type Told, upper } from './told.ts';

/** Explains a user action. `refused` is the reason if the action had no effect. */
export function tellAction(action: Action, refused: string | null): Told {
  const { what, rule = null } = done(action);
  return refused === null ? news(what, rule) : news(`${what}: refused`, upper(refused));
}

function done(action: Action): { readonly what: string; readonly rule?: string } {
  switch (action.kind) {
    case 'propose':
      return {
        what: `A value is proposed to ${action.to}`,
        rule: 'A leader appends it and sends it to the others (paper 5.3)',
      };
    case 'crash':
      return { what: `${action.id} crashes`, rule: 'Its log, term and vote survive on its disk (paper 5.1)' };
    case 'restart':
      return { what: `${action.id} restarts`, rule: 'It reads its log, term and vote from its disk' };
    case 'cut':
      return { what: `The link between ${action.between.join(' and ')} is cut` };
    case 'mend':
      return { what: `The link between ${action.between.join(' and ')} is restored` };
    case 'cut-off':
      return { what: `${action.id} is isolated from all other replicas` };
    case 'reconnect':
      return { what: `${action.id} is reconnected to the other replicas` };
    case 'drop':
      return { what: 'A message is dropped' };
    case 'hold':
      return { what: 'A message is held back' };
    case 'release':
      return { what: 'A held message is released' };
    case 'add':
      return { what: `Adding ${action.id} to the cluster is requested` };
    case 'remove':
      return { what: `Removing ${action.id} from the cluster is requested` };
    case 'hand-over':
      return {
        what: `A leadership transfer to ${action.to} is requested`,
        rule: 'The leader brings it up to date, then asks it to campaign (dissertation 3.10)',
      };
  }
}
