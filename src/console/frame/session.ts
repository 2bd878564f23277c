/** The current login. */
import type { InferOutput } from 'valibot';
import type { sessionResponse } from '../../http/api/session.ts';
import { api, asError, authorization, refusal } from './api.ts';
import type { Loading } from './load.ts';
import { Store } from './store.ts';

/** The broker's description of the current login: who the user is, and which features the broker has. */
export type Session = InferOutput<typeof sessionResponse>;

export const login = new Store<Loading<Session>>({});

refusal.listen(() => {
  if (login.value.data === undefined) return;
  authorization.set(undefined);
  login.set({ error: refusal.value });
});

/** Returns the current session. It always exists in a page, because pages are drawn only after a login. */
export function session(): Session {
  const { data } = login.value;
  if (data === undefined) throw new Error('Nobody is logged in.');
  return data;
}

export async function checkLogin(): Promise<void> {
  try {
    login.set({ data: await api<Session>('GET', 'api/session') });
  } catch (thrown) {
    if (thrown === refusal.value) authorization.set(undefined);
    login.set({ error: asError(thrown) });
  }
}

export function base64(text: string): string {
  return new TextEncoder().encode(text).toBase64();
}

/** Logs in with this value of the Authorization header. Throws ApiError. */
export async function logIn(header: string): Promise<void> {
  authorization.set(header);
  try {
    login.set({ data: await api<Session>('GET', 'api/session') });
  } catch (error) {
    authorization.set(undefined);
    throw error;
  }
}

/** Reloads the page to discard all of its state. */
export function logOut(): void {
  authorization.set(undefined);
  location.reload();
}
