import type { Action } from './action.ts';
import { capitalize, type Explanation, major } from './explanation.ts';

/** Explains a user action. `refused` is the reason if the action had no effect. */
export function explainAction(action: Action, refused: string | null): Explanation {
  const { summary, rule = null } = describeAction(action);
  return refused === null ? major(summary, rule) : major(`${summary}: refused`, capitalize(refused));
}

function describeAction(action: Action): { readonly summary: string; readonly rule?: string } {
  switch (action.kind) {
    case 'propose':
      return {
        summary: `A value is proposed to ${action.to}`,
        rule: 'A leader appends it and sends it to the others (paper 5.3)',
      };
    case 'crash':
      return {
        summary: `${action.id} crashes`,
        rule: 'Its log, term and vote survive on its disk (paper 5.1)',
      };
    case 'restart':
      return { summary: `${action.id} restarts`, rule: 'It reads its log, term and vote from its disk' };
    case 'cut':
      return { summary: `The link between ${action.between.join(' and ')} is cut` };
    case 'mend':
      return { summary: `The link between ${action.between.join(' and ')} is restored` };
    case 'cut-off':
      return { summary: `${action.id} is isolated from all other replicas` };
    case 'reconnect':
      return { summary: `${action.id} is reconnected to the other replicas` };
    case 'drop':
      return { summary: 'A message is dropped' };
    case 'hold':
      return { summary: 'A message is held back' };
    case 'release':
      return { summary: 'A held message is released' };
    case 'add':
      return { summary: `Adding ${action.id} to the cluster is requested` };
    case 'remove':
      return { summary: `Removing ${action.id} from the cluster is requested` };
    case 'hand-over':
      return {
        summary: `A leadership transfer to ${action.to} is requested`,
        rule: 'The leader brings it up to date, then asks it to campaign (dissertation 3.10)',
      };
  }
}
