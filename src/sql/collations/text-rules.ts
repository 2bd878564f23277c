/** How the texts of a type or a collation compare. */

/** A member that is missing means that texts compare as they are, by their code points. */
export interface TextRules {
  /** Returns the same string for the texts that are equal. */
  readonly identity?: ((text: string) => string) | undefined;
  /** Returns a string whose UTF-16 code units sort as the text does. @throws RowError if the type has no such value */
  readonly sortKey?: ((text: string) => string) | undefined;
  /** Makes the characters equal that LIKE does not tell apart. */
  readonly fold?: ((text: string) => string) | undefined;
  /** Returns a literal as the database writes that value, or undefined if the type has no such value. */
  readonly literal?: ((text: string) => string | undefined) | undefined;
  /** What SQL cannot compute as the database does. Without an equality, there is no order either. */
  readonly lacks?: 'order' | 'equality' | undefined;
}
