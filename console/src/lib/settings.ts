import { Store } from "./store";

/** Returns a choice that is remembered and shared with other tabs. The first choice is the default. */
function setting<T extends string>(name: string, choices: [T, ...T[]]): Store<T> {
  const key = `gesta.${name}`;
  const load = () => {
    try {
      return choices.find((choice) => choice === localStorage.getItem(key)) ?? choices[0];
    } catch {
      return choices[0]; // storage is disabled
    }
  };
  const store = new Store(load());
  store.subscribe(() => {
    try {
      localStorage.setItem(key, store.value);
    } catch {
      // Storage is disabled, so the choice lasts until the page is reloaded.
    }
  });
  addEventListener("storage", () => store.set(load()));
  return store;
}

export const theme = setting("theme", ["system", "light", "dark"]);
export const timeZone = setting("timeZone", ["utc", "local"]);

const applyTheme = () => void (document.documentElement.dataset.theme = theme.value);
theme.subscribe(applyTheme);
applyTheme();
