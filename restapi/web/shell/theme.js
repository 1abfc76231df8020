// The color scheme follows the system, unless the user has switched it.

const rootStyle = document.documentElement.style;

export function restoreTheme() {
  rootStyle.colorScheme = localStorage.getItem("theme") ?? "";
}

/** Switches between the system's scheme and the other one. */
export function switchTheme() {
  const other = matchMedia("(prefers-color-scheme: dark)").matches ? "light" : "dark";
  rootStyle.colorScheme = rootStyle.colorScheme === other ? "" : other;
  localStorage.setItem("theme", rootStyle.colorScheme);
}
