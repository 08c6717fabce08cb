/** Prefix of the marker files in a bundle's folder. The id of the process that uses the bundle follows it. */
export declare const USED_BY: string;

/** The bundle folder for the current sources, which may not exist yet. `root` is the package root, with a trailing slash. */
export declare const bundleFolder: (root: string) => string;

/** Name of the file in a bundle's folder that lists its modules, one per line. */
export declare const MODULES: string;

/** The bundle in that folder has been made, and none of its modules is missing or empty. */
export declare const isWhole: (folder: string) => boolean;

/** Returns the folder of the current bundle and marks it as in use. Undefined if it is not built, or with CYBERMESH_BUNDLE=off. */
export declare const madeBundle: (root: string) => string | undefined;
