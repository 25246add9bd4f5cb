// Finds the user's code in a result, and whether its author expected it to be published.

import type { Result } from "../../../reports/model/result.ts";

// The commits whose `--with-code` meant that a site shows the code, but whose results do not record
// this yet (`isPublic`). The list is complete, and never grows. A date would not do instead: a user
// who commits an engine to a clone of an older release gets a recent date.
const PREFIXES = `
db40f8b3 3860c69a b22191a7 c3878804 180ce7f8 ac2e13b3 727d73b4 005614d1 3f62737f d7cd31a8 15feae66
f0c88be1 4208c11f 7b2e1954 751e7cc2 ae0a828a 3f2a9e8d 26ec13fb 2c8d160b 8eb37475 ac06cf64 e6791d20
58a9bad7 1bafee95 56e82d5b 1017c28b 350451c2 3d813940 fa0630da 90f2a671 c5b470fe 31c9ef60 8d8aff99
b2ec943e 9f683e26 45cff001 3a03047f fb5063f4 12446547 7384b084 7cae71cb 5c667ddd 8dd6ba87 98250aa5
513d0087 151ff90f f40d5bfe 56be9504 227c977f 39c92624 8efb49cb b6ced4dc 395e45b2 2c6916a5 18e46741
8f3ac41e 01d77304 c24dcc03 02799008 91b60c7d 3d69af03 5bb1a1d4 d255db44 0861f361 7b4612eb cfbf2271
1d6b9248 cf9b91a6 453204e8 f5933a45 5d1737ad c679598b 8178cba2 689b9572 7bf0b174 087c8912 d8f270e6
129ac506 fde4afc9 75c19a52 d93465bd 2b79e356 61fea990 b62cdc0b 96dc46e7 a213e122 fc646ec1 db882cbc
3cda3db2 a513676b f438949e f73c2559 0166af7c 61cbdf3f 08fe7752 a5418b23 074e5d49 d73e5750 18a1264a
c82fe4f2 5370ebed a0e9fbf5 f787be91 072bc7b7 f637c1ff cc642908 18efbbe2 727a0cb4 b0ba9887 24b1c3aa
e9142056 46167ac8 37dcb35b 3164e883 15f574bc 3cb93c9c 17ee45b8 a7b60d1b ad3094f7 ebf302f1 5b88ee50
abb94e85 2234dde4 d909f452 ff4a0803 722b7e66 482c2260 89ffb116 756782d1 e501db88 f3f8654b 1588e82f
dc3a1047 82d3feb2 907c656b 6b3249a0 0584e428 059ae5e7 a12cee7b d086c30a 591db649 079d1d20 66217b28
29cf8009 51341a08 fbe624a0 e03d57f2 21ac3040 ee139f1a 39e52108 0507cbbe 1c51605d ec79b4e3 8bfba925
67a6db5a 02ec2786 a786bf4b bf67d5f1 d4294e6f b0d60c26 af759d6b 8ad29b04 01baab09 10f30165 e28df83f
3d8b45e8 69b35609 a29f9d46 74810ecd e46ef6bd a2971b94 11b17126 7937974e 3420eb66 fb82efe7 c988e731
1c60e506 a70c7580 11c96e5d a4b7aa71 1b77032f c8fbfc3b eca54ca0 7e05152a fe246831 89190b94 0a1a5eb5
25d1cf05 9038d1a6 575cf253 e1dec5ad 9ed1a3b6 2c24d42b d7575fbf a207b4cc 4260b23c a3fa70c0 aa41f819
22014550 02af7786 713f02c1 c819f8b8 4cbf04f7 facc41be 8522aebf 6a635197 7d5683ef 25ccc7a2 ccc63ad6
60b6991e
`;

export function listEmbeddedModules({ modules = [] }: Result) {
  return modules.filter(({ code }) => code !== undefined);
}

/** Returns the paths of the files whose text the result contains. */
export function listCodePaths(result: Result): string[] {
  return listEmbeddedModules(result).map(({ path }) => path);
}

/** Whether the release that embedded the code announced that `publish` shows it. */
export function isCodePublic(result: Result): boolean {
  const isMarked = listEmbeddedModules(result).every(({ isPublic }) => isPublic);
  const commit = result.environment.gitCommit ?? "";
  return isMarked || PREFIXES.match(/\w+/g)!.some((prefix) => commit.startsWith(prefix));
}
