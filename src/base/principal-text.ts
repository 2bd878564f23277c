/** Reads a principal as a person writes it. The SDK, the command line and the console share this, so they name the same principal. */

/**
 * `alice`, `user:alice` and `system:serviceaccount:shop:default` are the names of users. Text that begins like another type of principal,
 * such as `Group:ops`, is returned unchanged, so that a broker refuses it instead of storing a rule for a user that does not exist.
 */
export function principalOf(text: string): string {
  const name = text.replace(/^user:/i, '');
  return name === text && /^[A-Z][A-Za-z]*:/.test(text) ? text : `User:${name}`;
}
