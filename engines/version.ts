// The version of the built-in engines, which is the package version.

import packageJson from "../package.json" with { type: "json" };

export const PACKAGE_VERSION: string = packageJson.version;
