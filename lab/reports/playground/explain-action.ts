import type { Action } from './action.ts';
import { capitalize, type Explanation, major } from './explanation.ts';

/** Explains a user action. `refused` is the reason if the action had no effect. */
export function explainAction(action: Action, refused: string | null): Explanation {
  const accepted = explainAccepted(action);
  return refused === null ? accepted : major(`${accepted.summary}: refused`, capitalize(refused));
}

function explainAccepted(action: Action): Explanation {
  switch (action.kind) {
    case 'propose':
      return major(
        `A value is proposed to ${action.to}`,
        'A leader appends it and sends it to the others (paper 5.3)',
      );
    case 'crash':
      return major(`${action.id} crashes`, 'Its log, term and vote survive on its disk (paper 5.1)');
    case 'restart':
      return major(`${action.id} restarts`, 'It reads its log, term and vote from its disk');
    case 'cut':
      return major(`The link between ${action.between.join(' and ')} is cut`);
    case 'mend':
      return major(`The link between ${action.between.join(' and ')} is restored`);
    case 'cut-off':
      return major(`${action.id} is isolated from all other replicas`);
    case 'reconnect':
      return major(`${action.id} is reconnected to the other replicas`);
    case 'drop':
      return major('A message is dropped');
    case 'hold':
      return major('A message is held back');
    case 'release':
      return major('A held message is released');
    case 'add':
      return major(`Adding ${action.id} to the cluster is requested`);
    case 'remove':
      return major(`Removing ${action.id} from the cluster is requested`);
    case 'hand-over':
      return major(
        `A leadership transfer to ${action.to} is requested`,
        'The leader brings it up to date, then asks it to campaign (dissertation 3.10)',
      );
  }
}
