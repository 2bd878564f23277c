/** What the user may do. The broker's authorizer answers, and still checks each action when it is taken. */
import { type ComponentChildren, Fragment, h } from 'preact';
import type { RightsQuestion, RightsResponse } from '../../http/api/rights.ts';
import { api } from './api.ts';
import { useLoad } from './load.ts';
import { session } from './session.ts';

/** An action and the name of its resource. Without a name, it is enough that the action is allowed on some resource. */
export type Right = readonly [action: RightsQuestion['action'], name?: string];

/** The most questions in one request, which is the broker's limit. */
const MAX_QUESTIONS = 1_000;

let batch: { readonly questions: RightsQuestion[]; readonly answers: Promise<readonly boolean[]> } | undefined;

/** Asks the broker whether the user has a right. The questions of components that are drawn together share one request. */
async function ask([action, name]: Right): Promise<boolean> {
  if (batch === undefined || batch.questions.length === MAX_QUESTIONS) {
    const questions: RightsQuestion[] = [];
    batch = { questions, answers: Promise.resolve(questions).then(send) };
  }
  const at = batch.questions.push({ action, name }) - 1;
  return (await batch.answers)[at] ?? true;
}

/**
 * Sends a batch of permission checks to the broker. If the call fails, no answers are returned. The caller treats a missing answer as
 * allowed, so nothing is hidden.
 */
async function send(questions: readonly RightsQuestion[]): Promise<readonly boolean[]> {
  batch = undefined;
  try {
    return (await api<RightsResponse>('POST', 'api/session/rights', { body: { questions } })).allowed;
  } catch {
    return [];
  }
}

/**
 * Returns whether the user has each of the rights, or undefined until the broker has answered. The rights are checked again after each
 * action of the user.
 */
export function useRights(rights: readonly Right[]): readonly boolean[] | undefined {
  const isOpen = !session().hasAuthorizer || rights.length === 0;
  const { data } = useLoad(async () => (isOpen ? undefined : Promise.all(rights.map(ask))), [JSON.stringify(rights)]);
  return isOpen ? rights.map(() => true) : data;
}

export const useRight = (...right: Right): boolean => useRights([right])?.[0] === true;

/** Something that is shown only to users with a right, such as a tab or a menu item. */
export interface Guarded {
  /** The user needs one of these rights. Default: none. */
  readonly needs?: readonly Right[];
}

/** The items that the user may use, or undefined until the broker has answered. */
export function usePermitted<Item extends Guarded>(items: readonly Item[]): Item[] | undefined {
  const rights = items.flatMap(({ needs = [] }) => needs);
  const answers = useRights(rights);
  const granted = new Set(rights.filter((_, at) => answers?.[at]));
  return answers && items.filter(({ needs }) => needs?.some((right) => granted.has(right)) ?? true);
}

function Guard({ needs, children }: { readonly needs: readonly Right[]; readonly children?: ComponentChildren }) {
  return useRights(needs)?.includes(true) ? h(Fragment, null, children) : null;
}

/** Draws the children only if the user has one of the rights. */
export const ifAnyAllowed = (needs: readonly Right[], ...children: ComponentChildren[]) => h(Guard, { needs }, ...children);

/** Draws the children only if the user has the right: `ifAllowed(['produce', topic], button)`. */
export const ifAllowed = (right: Right, ...children: ComponentChildren[]) => ifAnyAllowed([right], ...children);
