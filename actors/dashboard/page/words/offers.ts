/** Checks the node's OpenAPI document for an operation, so that an older node is not sent orders that it does not support. */

/** `paths` of OpenAPI: each with the methods that it has, in lower case. */
export type Paths = { readonly [path: string]: object };

export const offers = (paths: Paths, method: string, path: string): boolean =>
  Object.entries(paths).some(([template, methods]) => {
    const parts = template.split('/').map((part) => (part.startsWith('{') ? '[^/]+' : part));
    return method.toLowerCase() in methods && new RegExp(`^${parts.join('/')}$`).test(path);
  });
