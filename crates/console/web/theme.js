// Applies the chosen theme. Unlike a module, this script runs before the first paint.

document.documentElement.dataset.theme = localStorage.getItem("theme") ?? "";
