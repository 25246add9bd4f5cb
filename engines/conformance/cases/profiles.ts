// The conformance case for the tuning profiles (named presets of settings) that an engine module
// declares.

import {
  findMalformedDeclaration,
  getDeclaredProfiles,
  getDeclaredSettings,
} from "../../declarations.ts";
import type { EngineProfile } from "../../engine.ts";
import { readSettings } from "../../options.ts";
import type { SettingSpecs } from "../../setting-specs.ts";
import { encodeText } from "../bytes.ts";
import { expectValue } from "../calls.ts";
import type { CaseContext, ConformanceCase } from "../case.ts";
import { ConformanceFailure, describeError, expect } from "../expect.ts";

const PROFILES_MAX = 8;

function expectDeclared({ name, why, settings }: EngineProfile, specs: SettingSpecs): void {
  expect(
    /^[A-Za-z0-9-]+$/.test(name),
    () => "a tuning profile's name must consist of letters, digits and hyphens",
  );
  expect(
    why.trim() !== "",
    () => "`why` is empty; describe which workloads the tuning profile helps and what it costs",
  );
  expect(Object.keys(settings).length > 0, () => "the tuning profile changes no setting");
  for (const setting of Object.keys(settings)) {
    expect(Object.hasOwn(specs, setting), () => `\`settings()\` does not declare ${setting}`);
  }
}

async function expectRecordKept(context: CaseContext, { settings }: EngineProfile): Promise<void> {
  const dir = context.newDir();
  const key = encodeText("key");
  const value = encodeText("value");
  const engine = await context.open(dir, { settings });
  await engine.put(key, value);
  if (!context.supports.persistent) return engine.close();
  await expectValue(engine, key, value, "get after put");
  await engine.close();
  const reopened = await context.open(dir, { settings });
  await expectValue(reopened, key, value, "get after close and open");
  await reopened.close();
}

export const tuningProfileCases: readonly ConformanceCase[] = [
  {
    name: "profiles: each has a name, a reason and declared settings, and can store a record",
    rule: "profiles",
    needs: [],
    calls: [],
    async run(context) {
      const { module } = context;
      const { cacheBytes } = context.engineOptions(context.newDir());
      const problem = findMalformedDeclaration(module, cacheBytes);
      expect(problem === undefined, () => `with a cache of ${cacheBytes} bytes, ${problem}`);
      const specs = getDeclaredSettings(module, cacheBytes);
      const profiles = getDeclaredProfiles(module, cacheBytes);
      const names = profiles.map(({ name }) => name);
      expect(
        names.length <= PROFILES_MAX,
        () =>
          `the engine module declares ${names.length} tuning profiles; keep the ` +
          `${PROFILES_MAX} most useful ones`,
      );
      const duplicate = names.find((name, i) => names.indexOf(name) < i);
      expect(duplicate === undefined, () => `two tuning profiles are named ${duplicate}`);
      for (const profile of profiles) {
        try {
          expectDeclared(profile, specs);
          readSettings(module.name, profile.settings, specs);
          await expectRecordKept(context, profile);
        } catch (error) {
          throw new ConformanceFailure(`profile "${profile.name}": ${describeError(error)}`);
        }
      }
    },
  },
];
